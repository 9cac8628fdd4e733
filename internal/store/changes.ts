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
 * The store's history: the recorded changes and those of its operations. For a store that has recorded none yet, it is
 * worked out from the other files. Opening the archive is slow, so `without-archive` leaves out what only it shows.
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

/** The value of each secret that the store gives to the nodes. The key that encrypts may be in the patch or a KMS. */
export async function readValues(store: Pick<DocumentStore, 'readDocument'>, bundle: SecretsBundle): Promise<Values> {
  const [writer] = ciphersOf(await readCurrentLayout(store, bundle));
  return { ...secretFingerprints(bundle), 'etcd-encryption': writer && cipherFingerprint(writer) };
}

/** Git can set the bundle back and leave the encryption patch, so here the bundle's own key counts, except under a KMS. */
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
 * The changes in stored evidence, which outlives its operation. An operation that still exists takes precedence,
 * because it has more detail.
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
 * Archived bundles and retired keys are older than the bundle, unless the bundle has been set back to one of them.
 * They add only values that no dated change mentions.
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
    // Earlier releases did not store which CA each one was.
    ...CA_TARGETS.flatMap((target) => abandoned.map((ca) => undated(target, undefined, ca, 'abandoned'))),
  ];
}
