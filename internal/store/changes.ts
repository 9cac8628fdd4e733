import { CA_TARGETS, TARGETS, type Target } from '../../api/v1alpha1/index.ts';
import { type SecretsBundle, secretFingerprints } from '../../pkg/bundle/index.ts';
import { cipherFingerprint } from '../../pkg/machineconfig/index.ts';
import {
  asChanges,
  changesIn,
  type History,
  mergeChanges,
  type SecretChange,
  undated,
  type Values,
} from '../rotation/history/changes.ts';
import { ciphersOf } from '../rotation/keys/adopt.ts';
import { addChanges, readHistory } from './cluster-history.ts';
import type { DocumentStore } from './documents.ts';
import { readEvidence } from './evidence.ts';
import { readRepairRecord } from './repair-record.ts';
import { bundleEncryptionKeys, readCurrentKeys, readCurrentLayout, readReplacedKeys } from './retired-keys.ts';
import type { ClusterStore } from './store.ts';

/** The parts of a store that its history is read from. */
export type HistoryStore = DocumentStore &
  Pick<ClusterStore, 'readState' | 'listOperations'> &
  Partial<Pick<ClusterStore, 'readArchive'>>;

/**
 * Reads the history of the cluster's secrets: the recorded changes and those of the stored operations. If the store has
 * recorded none yet, they are reconstructed from its other files. `without-archive` skips the archived bundles, which
 * are slow to open.
 */
export async function readChanges(store: HistoryStore, depth?: 'without-archive'): Promise<SecretChange[]> {
  const { changes, recalled } = await readHistory(store);
  const operations = await store.listOperations();
  const known = mergeChanges(changes, operations.flatMap(changesIn));
  if (recalled) return known;
  const names = operations.map(({ metadata }) => metadata.name);
  const dated = mergeChanges(known, await inEvidence(store, names));
  const archived = depth === undefined ? ((await store.readArchive?.().catch(() => [])) ?? []) : [];
  return mergeChanges(dated, await inKeptSecrets(store, dated, archived));
}

/** Stores the history with these further changes, so that it outlives the operations, and returns it. Idempotent. */
export async function keepChanges(store: HistoryStore, added: History = []): Promise<SecretChange[]> {
  const history = mergeChanges(await readChanges(store), added);
  await addChanges(store, history, { recalled: true });
  return history;
}

/**
 * The fingerprint of each secret that the nodes should use. The encryption key may come from the encryption patch or a
 * KMS instead of the bundle.
 */
export async function readValues(store: Pick<DocumentStore, 'readDocument'>, bundle: SecretsBundle): Promise<Values> {
  const [writer] = ciphersOf(await readCurrentLayout(store, bundle));
  return { ...secretFingerprints(bundle), 'etcd-encryption': writer && cipherFingerprint(writer) };
}

/**
 * Like {@link readValues}, but takes the encryption key from the bundle itself unless a KMS is in use. Git can revert
 * the bundle and leave the encryption patch unchanged.
 */
export async function readBundleValues(
  store: Pick<DocumentStore, 'readDocument'>,
  bundle: SecretsBundle,
): Promise<Values> {
  const values = await readValues(store, bundle);
  const local = (await readCurrentKeys(store, bundle)).map(cipherFingerprint);
  const [key] = local.includes(values['etcd-encryption'] ?? '')
    ? bundleEncryptionKeys(bundle).map(cipherFingerprint)
    : [];
  return { ...values, ...(key && { 'etcd-encryption': key }) };
}

/**
 * Reads the changes of secrets from the `evidence-*.yaml` files of deleted operations. Operations that still exist are
 * skipped, because their status has more detail.
 */
async function inEvidence(store: DocumentStore, existing: readonly string[]): Promise<SecretChange[]> {
  const names = (await store.listDocuments()).flatMap((name) => /^evidence-(.+)\.yaml$/.exec(name)?.[1] ?? []);
  const found: SecretChange[] = [];
  for (const name of names.filter((each) => !existing.includes(each))) {
    const evidence = await readEvidence(store, name);
    if (evidence === undefined) continue;
    const { replaced, operation, uid, startedAt, completedAt } = evidence;
    const changed = replaced.filter((each) => each.old !== each.new);
    found.push(...asChanges(changed, () => ({ outcome: 'completed', operation, uid, startedAt, completedAt })));
  }
  return found;
}

/**
 * Reconstructs undated history entries for the archived secrets and retired keys that `dated` does not mention. Each
 * counts as replaced by the current secret, unless the bundle has been reverted to an archived or retired value.
 */
async function inKeptSecrets(
  store: HistoryStore,
  dated: History,
  archived: readonly SecretsBundle[],
): Promise<SecretChange[]> {
  const { bundle } = await store.readState();
  const current = await readValues(store, bundle);
  const older = (target: Target, values: readonly (string | undefined)[]): SecretChange[] => {
    const to = current[target];
    const isKnown = (value: string): boolean =>
      value === to || dated.some((each) => each.target === target && [each.from, each.to].includes(value));
    return values.flatMap((from) => (to && from && !isKnown(from) ? undated(target, from, to, 'replaced') : []));
  };
  const own = secretFingerprints(bundle);
  const earlier = archived.map(secretFingerprints);
  const isSetBack = earlier.some((each) => TARGETS.every((target) => each[target] === own[target]));
  const inBundles = isSetBack ? [] : TARGETS.filter((target) => target !== 'etcd-encryption');
  const keys = (await readReplacedKeys(store)).map(cipherFingerprint);
  const { abandoned } = await readRepairRecord(store);
  return [
    ...inBundles.flatMap((target) =>
      older(
        target,
        earlier.map((each) => each[target]),
      ),
    ),
    ...(keys.includes(current['etcd-encryption'] ?? '') ? [] : older('etcd-encryption', keys)),
    // List each abandoned CA under every CA target, because earlier releases did not store which target it was for.
    ...CA_TARGETS.flatMap((target) => abandoned.map((ca) => undated(target, undefined, ca, 'abandoned'))),
  ];
}
