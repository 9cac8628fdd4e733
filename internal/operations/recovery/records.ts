import { CA_TARGETS, JOIN_TARGETS, KEY_TARGETS, type Target } from '../../../api/v1alpha1/index.ts';
import { secretsInReplacements } from '../../engine/leaks/held.ts';
import { JOIN_RECORD_DOCUMENT, KEY_RECORD_DOCUMENT } from '../../store/documents.ts';
import type { ClusterStore } from '../../store/index.ts';
import { readJoinRecord } from '../../store/join-record.ts';
import { readKeyRecord } from '../../store/key-record.ts';

/** A rotation record in the store, and the secrets that it replaces. A damaged one has no targets. */
export interface StoredRecord {
  readonly name: string;
  readonly targets: readonly Target[];
}

const RECORDS: readonly StoredRecord[] = [
  { name: 'rotation.yaml', targets: CA_TARGETS },
  { name: JOIN_RECORD_DOCUMENT, targets: JOIN_TARGETS },
  { name: KEY_RECORD_DOCUMENT, targets: KEY_TARGETS },
];

/** The records that a rotation of these secrets writes, or resumes if they exist. */
export function recordsFor(targets: readonly Target[]): string[] {
  return RECORDS.filter((record) => record.targets.some((each) => targets.includes(each))).map(({ name }) => name);
}

/** The rotation records that the store has. */
export async function readRecords(store: ClusterStore): Promise<StoredRecord[]> {
  const { bundle, record } = await store.readState();
  const documents = await store.listDocuments();
  const keys = await readKeyRecord(store, bundle).catch(() => undefined);
  const join = await readJoinRecord(store, bundle).catch(() => undefined);
  const held = [
    ...secretsInReplacements({ ...record?.targets, join: join?.new ?? {} }).map(({ target }) => target),
    ...(keys?.targets ?? []),
  ];
  return RECORDS.filter(({ name }) => (name === 'rotation.yaml' ? record !== undefined : documents.includes(name))).map(
    ({ name, targets }) => ({ name, targets: targets.filter((target) => held.includes(target)) }),
  );
}
