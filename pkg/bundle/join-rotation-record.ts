import {
  clusterIdentity,
  JOIN_TARGETS,
  type JoinSecrets,
  type JoinTarget,
  joinFingerprints,
  joinTargetsOf,
  pickJoinSecrets,
  Secret,
} from '../pki/index.ts';
import { joinSecretsOf, type SecretsBundle } from './bundle.ts';
import { BundleError, type Place } from './error.ts';
import {
  checkChecksum,
  entryField,
  parseRecordFile,
  placeOfValue,
  RECORD_VERSION,
  type RecordFile,
  type RecordFrame,
  writeRecordFile,
} from './record-file.ts';
import { checkJoinReplacement } from './replace.ts';

/**
 * `joinrotation.yaml`: the join secrets of an unfinished rotation. It keeps the old values too, so that Ichor can test
 * whether they are still accepted after the bundle has been replaced.
 */
export interface JoinRotationRecord {
  readonly version: 1;
  /** The UID of the operation that wrote it. */
  readonly operation?: string;
  /** `old` and `new` have the same targets. */
  readonly old: JoinSecrets;
  readonly new: JoinSecrets;
}

type Side = 'old' | 'new';

const FILE = 'joinrotation.yaml';

const FRAME: RecordFrame = {
  about: 'Written by Ichor: the join secrets of a rotation in progress.',
  entries: {
    'talos-token': ['old', 'new'],
    'bootstrap-token': ['old', 'new'],
    'cluster-identity': ['oldID', 'oldSecret', 'newID', 'newSecret'],
  },
};

/** The record that replaces the bundle's values with `next`. Errors: {@link BundleError} if a value is not new. */
export function createJoinRotationRecord(
  bundle: SecretsBundle,
  next: JoinSecrets,
  options: Pick<JoinRotationRecord, 'operation'> = {},
): JoinRotationRecord {
  const targets = joinTargetsOf(next);
  if (targets.length === 0) throw new BundleError('missing', { path: FILE }, 'names nothing to replace');
  checkJoinReplacement(joinSecretsOf(bundle), next, FILE);
  const old = pickJoinSecrets(joinSecretsOf(bundle), targets);
  return { version: RECORD_VERSION, ...options, old, new: pickJoinSecrets(next, targets) };
}

/** Serializes a record as `joinrotation.yaml`. The same record always gives the same text. */
export function writeJoinRotationRecord(record: JoinRotationRecord): string {
  const entries = joinTargetsOf(record.new).map(
    (target) => [target, { ...fieldsOf(record, target, 'old'), ...fieldsOf(record, target, 'new') }] as const,
  );
  return writeRecordFile(FRAME, { operation: record.operation, checksumLines: checksumLines(record) }, entries);
}

function fieldsOf(record: JoinRotationRecord, target: JoinTarget, side: Side): Record<string, string> {
  const { talosToken, bootstrapToken, clusterIdentity: identity } = record[side];
  const quoted = (secret: Secret | undefined): string => JSON.stringify(secret?.expose() ?? '');
  if (target !== 'cluster-identity') return { [side]: quoted(target === 'talos-token' ? talosToken : bootstrapToken) };
  return { [`${side}ID`]: quoted(identity?.id), [`${side}Secret`]: quoted(identity?.secret) };
}

/** Reads a record. Errors: {@link BundleError} if it is damaged, or the bundle has neither its old nor its new value. */
export function parseJoinRotationRecord(text: string, where: string, bundle: SecretsBundle): JoinRotationRecord {
  const file = parseRecordFile(text, where, FRAME);
  const { operation } = file;
  const record: JoinRotationRecord = {
    version: RECORD_VERSION,
    ...(operation !== undefined && { operation }),
    old: readSide(file, 'old'),
    new: readSide(file, 'new'),
  };
  checkChecksum(file, checksumLines(record));
  const held = joinFingerprints(joinSecretsOf(bundle));
  const sides = [joinFingerprints(record.old), joinFingerprints(record.new)];
  const foreign = joinTargetsOf(record.new).find((target) => sides.every((side) => side[target] !== held[target]));
  if (foreign === undefined) return record;
  throw new BundleError(
    'mismatch',
    placeOf(file, foreign),
    'the bundle has neither the old nor the new value. Restore the bundle that this rotation started with. If a later rotation has completed, move the record away instead',
  );
}

function readSide(file: RecordFile, side: Side): JoinSecrets {
  const token = (target: JoinTarget): Secret<'token'> => Secret.of('token', entryField(file, target, side).text);
  const part = (name: string): string => entryField(file, 'cluster-identity', `${side}${name}`).text;
  return {
    ...(file.entries.has('talos-token') && { talosToken: token('talos-token') }),
    ...(file.entries.has('bootstrap-token') && { bootstrapToken: token('bootstrap-token') }),
    ...(file.entries.has('cluster-identity') && { clusterIdentity: clusterIdentity(part('ID'), part('Secret')) }),
  };
}

function placeOf(file: RecordFile, target: JoinTarget): Place {
  const first = entryField(file, target, target === 'cluster-identity' ? 'oldID' : 'old');
  return { ...placeOfValue(file, first), field: target };
}

/** Whether the bundle already holds the new value of each target of the record. */
export function joinRecordStanding(
  record: JoinRotationRecord,
  bundle: SecretsBundle,
): Readonly<Partial<Record<JoinTarget, 'pending' | 'replaced'>>> {
  const [held, next] = [joinFingerprints(joinSecretsOf(bundle)), joinFingerprints(record.new)];
  return Object.fromEntries(
    joinTargetsOf(record.new).map((target) => [target, held[target] === next[target] ? 'replaced' : 'pending']),
  );
}

function checksumLines(record: JoinRotationRecord): string[] {
  const [old, next] = [joinFingerprints(record.old), joinFingerprints(record.new)];
  return JOIN_TARGETS.filter((target) => target in next).map((target) => `${target} ${next[target]} ${old[target]}`);
}
