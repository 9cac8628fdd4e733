import type { JoinFingerprints } from '../../../pkg/pki/index.ts';
import type { Reading, RefusalProof } from '../observation.ts';

/** The join secrets of one node. A secret that the node does not have is absent. */
export interface NodeJoin {
  readonly config: JoinFingerprints;
  /** What trustd, the kubelet and discovery run with. */
  readonly loaded: JoinFingerprints;
  readonly usesKubeSpan: boolean;
  /** Its KubeSpan peers, if it has KubeSpan. Times are by the node's clock. */
  readonly peers?:
    | readonly { readonly label: string; readonly state: string; readonly lastHandshakeAt: number | undefined }[]
    | undefined;
  /** Its saved config differs from the running one only by this operation's own trial or staged token. */
  readonly unsaved?: 'trial' | 'staged' | undefined;
}

/** What `joinrotation.yaml` says. */
export interface JoinRecord {
  /** UID of the operation that wrote it. */
  readonly owner: string | undefined;
  readonly old: JoinFingerprints;
  readonly new: JoinFingerprints;
}

/** The join secrets of the cluster as a whole. */
export interface JoinObservation {
  readonly record: Reading<JoinRecord | undefined>;
  readonly bundle: JoinFingerprints;
  /** The operation is stored in the cluster that it rotates. */
  readonly isInside?: boolean | undefined;
  /** Whether the old bootstrap token still has its Secret. Read together with the probes. */
  readonly hasOldSecret?: Reading<boolean> | undefined;
  /** The old and the new tokens, tried on every control plane. Read once every node has the new ones. */
  readonly probes?: readonly RefusalProof[] | undefined;
}
