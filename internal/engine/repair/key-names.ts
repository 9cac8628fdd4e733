import { LOCAL_PROVIDERS } from '../../../api/v1alpha1/index.ts';
import type { SecretsBundle } from '../../../pkg/bundle/index.ts';
import { type Census, takeCensus } from '../../../pkg/etcd/index.ts';
import { cipherFingerprint, cipherLabel, isLocalKey, talosHas } from '../../../pkg/machineconfig/index.ts';
import type { EncryptionKey } from '../../../pkg/pki/index.ts';
import { isKnown, isLeader, type KnownMachine } from '../../rotation/context.ts';
import { ciphersOf } from '../../rotation/keys/adopt.ts';
import { hasTemporaryName } from '../../rotation/keys/key-name.ts';
import { ciphersFor } from '../../rotation/keys/resources.ts';
import type { MachineObservation } from '../../rotation/observation.ts';
import { type KeyNames, keyNamesOf, type NamingPlane } from '../../rotation/repair/key-names.ts';
import { isServing } from '../../rotation/restart.ts';
import { ENCRYPTION_PATCH_DOCUMENT, KEY_RECORD_DOCUMENT } from '../../store/index.ts';
import { readCurrentLayout } from '../../store/retired-keys.ts';
import type { ObserveInput } from '../observe/observe.ts';
import type { SecretDriftReport } from '../observe/secret-drift.ts';

/** Caches the key names found in etcd, so that each operation or status check takes at most one costly snapshot. */
const scanned = new WeakMap<ObserveInput['memory'], Promise<EncryptionKey[]>>();

/**
 * Reads the names under which the cluster uses the current encryption key. `undefined` with a KMS, and while the nodes
 * are changing from one key to another.
 */
export async function observeKeyNames(
  input: ObserveInput,
  bundle: SecretsBundle,
  machines: readonly MachineObservation[],
  report: SecretDriftReport,
): Promise<KeyNames | undefined> {
  const { store } = input.ports;
  const layout = await readCurrentLayout(store, bundle);
  const [key] = ciphersFor(layout, 'secrets');
  if (key === undefined || !isLocalKey(key)) return undefined;
  const fingerprint = cipherFingerprint(key);
  const current = ciphersOf(layout).map(cipherFingerprint);
  const known = machines.filter(isKnown);
  const holders = known.flatMap((node) => {
    const held = report.forSecrets.get(node.name) ?? [];
    const own = held.filter((each) => each.fingerprint === fingerprint);
    return own.length === 0 ? [] : { node, held, own, others: held.filter((each) => !own.includes(each)) };
  });
  const planes = holders.map(
    ({ node, own }): NamingPlane => ({
      name: node.name,
      keys: own.flatMap((each) => named(key, each)),
      isReady: isServing(node),
      canRename: talosHas(node.talos.value.version, 'kubernetesDocuments'),
      hasOwnKeys: report.ciphers.get(node.name)?.some((each) => !current.includes(each)) === true,
    }),
  );
  const hasPatch = (await store.readDocument(ENCRYPTION_PATCH_DOCUMENT)) !== undefined;
  const stored = ciphersFor(hasPatch ? layout : [], 'secrets')
    .filter(isLocalKey)
    .filter(({ secret }) => secret.equals(key.secret));
  const isChanging =
    holders.some(({ held, own }) => held[0] !== own[0]) ||
    planes.some(({ keys, hasOwnKeys }) => (hasOwnKeys || keys.length > 1) && keys.some(hasTemporaryName));
  if (isChanging) return undefined;

  const isStuck = planes.length > 0 && !known.some(isServing) && known.some(cannotListSecrets);
  const names = keyNamesOf({
    planes,
    stored,
    inEtcd: isStuck && !hasPatch ? await namesInEtcd(input, known, key) : [],
  });
  const labels = names?.all.map(cipherLabel) ?? [];
  const isTaken = holders.some(({ others }) => others.some((each) => labels.includes(cipherLabel(each))));
  const isRotating = names?.differences.size && (await store.readDocument(KEY_RECORD_DOCUMENT)) !== undefined;
  return isTaken || isRotating ? undefined : names;
}

function named(key: EncryptionKey, label: { readonly provider: string; readonly name: string }): EncryptionKey[] {
  const provider = LOCAL_PROVIDERS.find((each) => each === label.provider);
  return provider === undefined ? [] : [{ ...key, provider, name: label.name }];
}

/** Whether the API server fails its `informer-sync` check, as it does from its start if it cannot decrypt a Secret. */
export function cannotListSecrets({ apiServer }: KnownMachine): boolean {
  return apiServer?.known === true && apiServer.value.message.includes('informer-sync');
}

/** Returns `key` once for each name under which it has encrypted Secrets in etcd, the most used name first. */
export function namesIn({ groups }: Pick<Census, 'groups'>, key: EncryptionKey): EncryptionKey[] {
  return groups
    .filter(({ directory, openedBy }) => directory === 'secrets' && openedBy?.secret.equals(key.secret))
    .toSorted((a, b) => b.count - a.count)
    .flatMap(({ provider, keyName }) => named(key, { provider, name: keyName }));
}

function namesInEtcd(
  { session, memory }: ObserveInput,
  nodes: readonly KnownMachine[],
  key: EncryptionKey,
): Promise<EncryptionKey[]> {
  const leader = nodes.find(isLeader);
  if (leader === undefined) return Promise.resolve([]);
  const keys = LOCAL_PROVIDERS.map((provider) => ({ ...key, provider }));
  const read = async (): Promise<EncryptionKey[]> => {
    const census = await session.talos(leader, ({ etcd }) => takeCensus({ keys, snapshot: () => etcd.snapshot() }));
    return namesIn(census, key);
  };
  // A failed scan can be ignored, because the API servers are reported as not ready in any case.
  return scanned.getOrInsertComputed(memory, () => read().catch(() => []));
}
