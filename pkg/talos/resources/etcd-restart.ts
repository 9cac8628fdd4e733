import { ServiceSpecSpec } from '../../../proto/generated/talos/resources/etcd.ts';
import type { Fingerprint } from '../../pki/index.ts';
import { sha256 } from '../fields.ts';
import type { ResourceKind } from '../resource.ts';

/**
 * The resource with the fingerprint of the CAs that etcd was started with. Talos updates it after stopping the previous
 * etcd process and before starting the next.
 */
export const ETCD_SERVICE_SPEC: ResourceKind<{ readonly etcdCas: string | undefined }> = {
  type: 'EtcdServiceSpecs.etcd.talos.dev',
  namespace: 'etcd',
  id: 'etcd',
  decode: (bytes) => ({ etcdCas: ServiceSpecSpec.decode(bytes).caFingerprint || undefined }),
};

/** How Talos names a set of CAs: the SHA-256 of their distinct SHA-256 digests, in ascending order. */
export function caSetFingerprint(cas: readonly Fingerprint[]): string {
  return sha256(Buffer.from([...new Set(cas)].sort().join(''), 'hex'));
}
