import type { Fingerprint } from '../../../pkg/pki/index.ts';
import {
  caSetFingerprint,
  ETCD_CERTIFICATES,
  ETCD_ROOT,
  ETCD_SERVICE_SPEC,
  PKI_STATUS,
  SECRET_STATUS,
  type TalosMachine,
} from '../../../pkg/talos/index.ts';
import type { EtcdRestartReading } from '../../rotation/observation.ts';
import { orAbsent } from './saved-config.ts';

/**
 * Follows the etcd CAs of a control plane's config through Talos's controllers, from the last one back. Talos from 1.15
 * may restart etcd for them. A release that does so names the CAs in its resources, so those decide, not the version.
 * Read etcd's health after this: a match shows only that the previous process has ended.
 */
export async function readEtcdRestart(
  client: TalosMachine,
  configured: readonly Fingerprint[],
): Promise<EtcdRestartReading> {
  const [files, apiServerFiles, service] = await Promise.all([
    client.get(PKI_STATUS),
    client.get(SECRET_STATUS),
    orAbsent(['unsupported'], client.get(ETCD_SERVICE_SPEC)),
  ]);
  const wanted = caSetFingerprint(configured);
  const restartsApiServer = apiServerFiles?.spec.etcdCas !== undefined;
  if (files?.spec.etcdCas !== undefined) {
    const isDue = files.spec.etcdCas !== wanted || service?.spec.etcdCas !== wanted;
    return { restartsApiServer, isDue };
  }
  const [root, leaves] = await Promise.all([client.get(ETCD_ROOT), client.get(ETCD_CERTIFICATES)]);
  const loaded = (root?.spec.accepted ?? root?.spec.ca?.certificates ?? []).map(({ fingerprint }) => fingerprint);
  const isWritten = caSetFingerprint(loaded) === wanted && files?.spec.version === String(leaves?.metadata.version);
  return { restartsApiServer, isDue: !isWritten };
}
