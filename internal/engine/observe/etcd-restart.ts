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

const FINGERPRINT = /^[0-9a-f]{64}$/;

/** How long after Talos writes etcd's certificate files a restart may still begin. Talos needs far less time. */
const RESTART_BEGINS_MS = 60_000;

/**
 * Reads whether Talos has yet to restart etcd for the configured etcd CAs, which Talos 1.15 and later may do. A release
 * that does so names the CAs in its resources, so those decide, not the version. They are checked from Talos's last
 * controller back to the first. Read etcd's health afterwards: matching CAs show only that the previous etcd process
 * has ended.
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
  const [written, started] = [files?.spec.etcdCas, service?.spec.etcdCas];
  if ([written, started, apiServerFiles?.spec.etcdCas].every((each) => each === wanted))
    return { restartsApiServer, isDue: false, isConfirmed: true };
  if (written === wanted && FINGERPRINT.test(started ?? '')) return { restartsApiServer, isDue: started !== wanted };
  const [root, leaves] = await Promise.all([client.get(ETCD_ROOT), client.get(ETCD_CERTIFICATES)]);
  const loaded = (root?.spec.accepted ?? root?.spec.ca?.certificates ?? []).map(({ fingerprint }) => fingerprint);
  const isWritten = caSetFingerprint(loaded) === wanted && files?.spec.version === String(leaves?.metadata.version);
  if (!isWritten || (written ?? started) === undefined) return { restartsApiServer, isDue: !isWritten };
  // etcd's certificate files are current, but Talos's CA fingerprint is missing or differs from Ichor's. Assume that a
  // restart is still due if the files were written recently.
  const { remote: now } = await client.time();
  return { restartsApiServer, isDue: now - (files?.metadata.updated ?? 0) < RESTART_BEGINS_MS };
}
