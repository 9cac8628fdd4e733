import { z } from 'zod';
import { KEY_TARGETS, LOCAL_PROVIDERS } from '../../api/v1alpha1/index.ts';
import {
  createKeyRotationRecord,
  type KeyRotationRecord,
  keyRecordStanding,
  parseKeyRotationRecord,
  type SecretsBundle,
  writeKeyRotationRecord,
} from '../../pkg/bundle/index.ts';
import { layoutFrom, layoutValues } from '../../pkg/machineconfig/index.ts';
import { parseEncryptionKey, Secret } from '../../pkg/pki/index.ts';
import { TALOS_KEY_NAME } from '../rotation/keys/key-name.ts';
import type { EncryptionPlan, KeyRecord } from '../rotation/keys/observation.ts';
import type { NewKey } from '../rotation/keys/route.ts';
import { type DocumentStore, JOIN_RECORD_DOCUMENT, KEY_RECORD_DOCUMENT } from './documents.ts';
import { StoreError } from './error.ts';
import { readTyped } from './typed-document.ts';

/** The new keys of a rotation, and how the encryption key gets onto the nodes. */
export interface KeyMaterial {
  /** The new keys, which are written to the bundle when the rotation ends. */
  readonly keys: KeyRotationRecord['targets'];
  readonly encryption: EncryptionPlan | undefined;
  /** True if the control planes already accepted the new service-account key before the rotation started. */
  readonly signerWasAccepted?: true | undefined;
}

/** `keyrotation.yaml`, with its keys. */
export type StoredKeyRecord = KeyRecord & KeyMaterial;

const Plan = z.strictObject({
  route: z.array(z.unknown()),
  request: z.string(),
  origins: z.array(z.string()),
  superseded: z.array(z.string()),
});

const SuppliedKey = z.object({
  secret: z.string(),
  readKeys: z.array(z.object({ provider: z.enum(LOCAL_PROVIDERS), name: z.string(), secret: z.string() })).default([]),
});

/** Caches the parsed key rotation record, because every reconcile reads it and parsing an RSA key is slow. */
const parsed = new WeakMap<SecretsBundle, { readonly text: string; readonly record: StoredKeyRecord }>();

/**
 * Reads the record of a key rotation, if there is one. Errors: `BundleError` if the record is damaged or does not
 * belong to this bundle.
 */
export async function readKeyRecord(store: DocumentStore, bundle: SecretsBundle): Promise<StoredKeyRecord | undefined> {
  const text = await store.readDocument(KEY_RECORD_DOCUMENT);
  if (text === undefined) return undefined;
  const known = parsed.get(bundle);
  if (known?.text === text) return known.record;
  const record = recordOf(parseKeyRotationRecord(text, KEY_RECORD_DOCUMENT, bundle), bundle);
  parsed.set(bundle, { text, record });
  return record;
}

function recordOf(file: KeyRotationRecord, bundle: SecretsBundle): StoredKeyRecord {
  const signer = file.targets['service-account'];
  const old = file.replaces['service-account'];
  return {
    owner: file.operation,
    keys: file.targets,
    ...(file.signerWasAccepted && { signerWasAccepted: true }),
    targets: KEY_TARGETS.filter((target) => file.targets[target] !== undefined),
    encryption: file.targets['etcd-encryption'] && planOf(file),
    serviceAccount: signer && old && { old, new: signer.fingerprint },
    bundleReplaced: Object.values(keyRecordStanding(file, bundle)).every((standing) => standing === 'replaced'),
  };
}

function planOf({ plan }: KeyRotationRecord): EncryptionPlan {
  if (plan === undefined) {
    throw new StoreError(
      'malformed',
      KEY_RECORD_DOCUMENT,
      'has no plan, so no key rotation wrote it. Move it away and start again',
    );
  }
  const { route, ...rest } = Plan.parse(JSON.parse(plan.expose()));
  return { ...rest, route: route.map((rules) => layoutFrom(rules, KEY_RECORD_DOCUMENT)) };
}

/** Builds the text of `keyrotation.yaml` for the operation with this UID. */
export function keyRecordText(
  bundle: SecretsBundle,
  { keys, encryption, signerWasAccepted }: KeyMaterial,
  operation: string,
): string {
  const plan =
    encryption &&
    Secret.of('encryption-plan', JSON.stringify({ ...encryption, route: encryption.route.map(layoutValues) }));
  return writeKeyRotationRecord(
    createKeyRotationRecord(bundle, keys, {
      operation,
      ...(plan && { plan }),
      ...(signerWasAccepted && { signerWasAccepted }),
    }),
  );
}

/** Reads the document that `spec.keyRotation.keyFrom` names. Errors: `missing`, `malformed`, or `PkiError` for a bad key. */
export async function readSuppliedKey(store: DocumentStore, name: string): Promise<NewKey> {
  const document = await readTyped(store, name, SuppliedKey);
  if (document === undefined) throw new StoreError('missing', name, 'the document that keyFrom names does not exist');
  return {
    // The bundle keeps every new key in its secretbox field, which takes 32 bytes.
    secret: parseEncryptionKey('secretbox', TALOS_KEY_NAME, document.secret, name).secret,
    readKeys: document.readKeys.map((key) => parseEncryptionKey(key.provider, key.name, key.secret, name)),
  };
}

/** The UID of the operation that wrote `keyrotation.yaml` or `joinrotation.yaml`, even if the file is damaged. */
export async function readRecordOwner(store: Pick<DocumentStore, 'readDocument'>): Promise<string | undefined> {
  const text = (await store.readDocument(KEY_RECORD_DOCUMENT)) ?? (await store.readDocument(JOIN_RECORD_DOCUMENT));
  return ownerIn(text);
}

/** The UID of the operation that wrote a rotation record with this text. */
export function ownerIn(text: string | undefined): string | undefined {
  return text?.match(/^operation: "?([\w-]+)/m)?.[1];
}
