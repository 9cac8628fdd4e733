import { createHash } from 'node:crypto';
import {
  type EncryptionKey,
  type Fingerprint,
  PkiError,
  parseEncryptionKey,
  Secret,
  type ServiceAccountKey,
} from '../pki/index.ts';
import { asWritten, type KeyTarget, type SecretsBundle } from './bundle.ts';
import { BundleError, type Place } from './error.ts';
import { encodePem, readServiceAccountKey } from './material.ts';
import {
  checkChecksum,
  entryField,
  fingerprintField,
  parseRecordFile,
  pemField,
  placeOfValue,
  RECORD_VERSION,
  type RecordFile,
  type RecordFrame,
  writeRecordFile,
} from './record-file.ts';

/**
 * `keyrotation.yaml`: the new keys of a rotation, stored durably before any node is changed. The keys that it contains
 * define the rotation's targets.
 */
export interface KeyRotationRecord {
  readonly version: 1;
  /** The uid of the operation that this record belongs to. */
  readonly operation?: string;
  readonly targets: { readonly 'etcd-encryption'?: EncryptionKey; readonly 'service-account'?: ServiceAccountKey };
  /** The key that each new key replaces: SHA-256 of the old encryption key or service-account public key. */
  readonly replaces: Readonly<Partial<Record<KeyTarget, Fingerprint>>>;
  /** The encryption configs that the nodes pass through, old keys included. The engine defines the format. */
  readonly plan?: Secret<'encryption-plan'>;
  /** True if the control planes accepted the new service-account key before the rotation, so an abort must keep it. */
  readonly signerWasAccepted?: true;
}

const KEY_TARGETS: readonly KeyTarget[] = ['etcd-encryption', 'service-account'];

/** The value of `replaces` when the bundle has no encryption key yet. */
const NO_KEY = '0'.repeat(64) as Fingerprint;

const FRAME: RecordFrame = {
  about: 'Written by Ichor: the new keys of a rotation under way.',
  entries: {
    'etcd-encryption': ['provider', 'name', 'secret', 'replaces', 'plan'],
    'service-account': ['key', 'replaces', 'wasAccepted'],
  },
};

/**
 * Creates the record for a key rotation of `bundle`. The encryption key that it replaces is the bundle's write key
 * (secretbox, if there is one).
 * Errors: {@link BundleError} if a new key equals a key of the bundle.
 */
export function createKeyRotationRecord(
  bundle: SecretsBundle,
  targets: KeyRotationRecord['targets'],
  options: Pick<KeyRotationRecord, 'operation' | 'plan' | 'signerWasAccepted'> = {},
): KeyRotationRecord {
  const path = 'keyrotation.yaml';
  const replaces: Partial<Record<KeyTarget, Fingerprint>> = {};
  const [writing = NO_KEY] = heldBy(bundle, 'etcd-encryption');
  if (targets['etcd-encryption'] !== undefined) replaces['etcd-encryption'] = writing;
  if (targets['service-account'] !== undefined) replaces['service-account'] = bundle.serviceAccount.fingerprint;
  const record: KeyRotationRecord = { version: RECORD_VERSION, ...options, targets, replaces };
  if (Object.keys(replaces).length === 0) throw new BundleError('missing', { path }, 'names nothing to replace');
  checkKeyRecord(record, bundle, (target) => ({ path, field: target }));
  return record;
}

/** Serializes a record as `keyrotation.yaml`. The same record always gives the same text. */
export function writeKeyRotationRecord(record: KeyRotationRecord): string {
  const entries: [string, Record<string, string>][] = [];
  const { 'etcd-encryption': encryption, 'service-account': serviceAccount } = record.targets;
  if (encryption !== undefined) {
    const { provider, name, secret } = encryption;
    const replaces = replacedBy(record, 'etcd-encryption');
    const plan = record.plan && { plan: Buffer.from(record.plan.expose()).toString('base64') };
    entries.push([
      'etcd-encryption',
      { provider, name: JSON.stringify(name), secret: secret.expose(), replaces, ...plan },
    ]);
  }
  if (serviceAccount !== undefined) {
    const replaces = replacedBy(record, 'service-account');
    entries.push([
      'service-account',
      {
        key: encodePem(serviceAccount.privateKey.expose()),
        replaces,
        ...(record.signerWasAccepted && { wasAccepted: 'true' }),
      },
    ]);
  }
  return writeRecordFile(FRAME, { operation: record.operation, checksumLines: checksumLines(record) }, entries);
}

/** Parses `keyrotation.yaml` and validates it against the bundle, with the rules and errors of `rotation.yaml`. */
export function parseKeyRotationRecord(text: string, where: string, bundle: SecretsBundle): KeyRotationRecord {
  const file = parseRecordFile(text, where, FRAME);
  const targets: { 'etcd-encryption'?: EncryptionKey; 'service-account'?: ServiceAccountKey } = {};
  const replaces: Partial<Record<KeyTarget, Fingerprint>> = {};
  if (file.entries.has('etcd-encryption')) targets['etcd-encryption'] = readEncryptionKey(file);
  if (file.entries.has('service-account'))
    targets['service-account'] = readServiceAccountKey(pemField(file, 'service-account', 'key'));
  for (const target of KEY_TARGETS)
    if (file.entries.has(target)) replaces[target] = fingerprintField(file, target, 'replaces');
  const { operation } = file;
  const record: KeyRotationRecord = {
    version: RECORD_VERSION,
    ...(operation === undefined ? {} : { operation }),
    targets,
    replaces,
    ...(file.entries.get('service-account')?.has('wasAccepted') && { signerWasAccepted: true }),
    ...(file.entries.get('etcd-encryption')?.has('plan') && {
      plan: Secret.of('encryption-plan', pemField(file, 'etcd-encryption', 'plan').pem),
    }),
  };
  checkKeyRecord(record, bundle, (target) =>
    placeOfValue(file, entryField(file, target, target === 'service-account' ? 'key' : 'secret')),
  );
  const written = targets['service-account']?.asWritten;
  const earlier = written && checksumLines({ ...record, targets: { ...targets, 'service-account': written } });
  checkChecksum(file, checksumLines(record), earlier);
  return record;
}

/** Whether the bundle already holds the new key of each target of the record. */
export function keyRecordStanding(
  record: KeyRotationRecord,
  bundle: SecretsBundle,
): Readonly<Partial<Record<KeyTarget, 'pending' | 'replaced'>>> {
  const standing: Partial<Record<KeyTarget, 'pending' | 'replaced'>> = {};
  for (const target of KEY_TARGETS) {
    const fresh = fingerprintOfNew(record, target);
    if (fresh !== undefined) standing[target] = heldBy(bundle, target).includes(fresh) ? 'replaced' : 'pending';
  }
  return standing;
}

function checkKeyRecord(record: KeyRotationRecord, bundle: SecretsBundle, placeOf: (target: KeyTarget) => Place): void {
  for (const target of KEY_TARGETS) {
    const fresh = fingerprintOfNew(record, target);
    if (fresh === undefined) continue;
    const replaced = replacedBy(record, target);
    const held = heldBy(bundle, target);
    // Allow an unchanged encryption key if the record plans config changes, such as of the provider or the resources.
    if (target === 'etcd-encryption' && record.plan !== undefined && held.includes(fresh)) continue;
    if (fresh === replaced)
      throw new BundleError('unchanged', placeOf(target), `the new ${target} key equals the one that it replaces`);
    const isReplaced = held.includes(fresh) && !held.includes(replaced);
    if (isReplaced || (held.includes(replaced) && !held.includes(fresh))) continue;
    throw new BundleError(
      'mismatch',
      placeOf(target),
      `replaces the ${target} key ${replaced} by ${fresh}, but the bundle holds ${held.join(' and ')}: ` +
        'record and bundle belong to different rotations, or the bundle was exchanged meanwhile. Restore the one that fits. If a later rotation has completed, move the record away instead',
    );
  }
}

function fingerprintOfNew(record: KeyRotationRecord, target: KeyTarget): Fingerprint | undefined {
  if (target === 'service-account') return record.targets[target]?.fingerprint;
  const key = record.targets[target];
  return key === undefined ? undefined : secretFingerprint(key.secret);
}

function heldBy(bundle: SecretsBundle, target: KeyTarget): Fingerprint[] {
  if (target === 'service-account')
    return [...new Set([bundle, asWritten(bundle)].map((each) => each.serviceAccount.fingerprint))];
  const held = encryptionSecretsOf(bundle).map(secretFingerprint);
  return held.length > 0 ? held : [NO_KEY];
}

function encryptionSecretsOf(bundle: SecretsBundle): Secret<'encryption-key'>[] {
  return [bundle.secretboxEncryptionSecret, bundle.aescbcEncryptionSecret].filter((secret) => secret !== undefined);
}

function replacedBy(record: KeyRotationRecord, target: KeyTarget): Fingerprint {
  const replaces = record.replaces[target];
  if (replaces !== undefined) return replaces;
  throw new BundleError('missing', { path: 'keyrotation.yaml', field: target }, 'lacks what the new key replaces');
}

function checksumLines(record: KeyRotationRecord): string[] {
  const key = record.targets['etcd-encryption'];
  const plan = record.plan === undefined ? '' : ` ${createHash('sha256').update(record.plan.expose()).digest('hex')}`;
  const accepted = record.signerWasAccepted ? ' accepted' : '';
  return KEY_TARGETS.flatMap((target) => {
    const fresh = fingerprintOfNew(record, target);
    if (fresh === undefined) return [];
    const identity = target === 'etcd-encryption' ? ` ${key?.provider} ${key?.name}${plan}` : accepted;
    return [`${target}${identity} ${fresh} ${replacedBy(record, target)}`];
  });
}

/** SHA-256 of a key's 32 random bytes. It identifies the key without revealing it. */
function secretFingerprint(secret: Secret): Fingerprint {
  return createHash('sha256').update(Buffer.from(secret.expose(), 'base64')).digest('hex') as Fingerprint;
}

function readEncryptionKey(file: RecordFile): EncryptionKey {
  const entry = 'etcd-encryption';
  const provider = entryField(file, entry, 'provider');
  if (provider.text !== 'secretbox' && provider.text !== 'aescbc' && provider.text !== 'aesgcm') {
    throw new BundleError(
      'malformed',
      placeOfValue(file, provider),
      'is no provider; expected secretbox, aescbc or aesgcm',
    );
  }
  const secret = entryField(file, entry, 'secret');
  try {
    return parseEncryptionKey(provider.text, entryField(file, entry, 'name').text, secret.text);
  } catch (cause) {
    if (cause instanceof PkiError) throw new BundleError('malformed', placeOfValue(file, secret), cause.message);
    throw cause;
  }
}
