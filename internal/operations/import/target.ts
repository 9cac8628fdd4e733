import type { CertificateAndKey } from '../../../pkg/pki/index.ts';
import type { TalosContext } from '../../../pkg/talos/index.ts';
import type { Connections } from '../../engine/index.ts';

/** The cluster to import, and how to reach it. */
export interface ImportTarget {
  readonly connections: Connections;
  readonly context: TalosContext & { readonly credentials: CertificateAndKey };
  /** The file that holds the context, for messages. */
  readonly talosconfigPath: string;
  /** The kubeconfigs to search for the API server's address and proxy. */
  readonly kubeconfigs?: readonly string[];
  /** The name that the cluster must have, if the user gave one. */
  readonly name?: string | undefined;
}
