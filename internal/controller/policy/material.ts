import { hash } from 'node:crypto';
import type { EncryptionPolicy, RotationPolicy } from '../../../api/v1alpha1/resources/index.ts';
import { createEnvelope } from '../../../pkg/bundle/index.ts';
import type { KubeClient } from '../../../pkg/kube/index.ts';
import { type DerivationInputs, type DerivedKey, deriveKey, MIN_ROOT_BYTES } from '../../../pkg/pki/derived-key.ts';
import { type EncryptionKey, Secret } from '../../../pkg/pki/index.ts';
import { OperationError } from '../../operations/error.ts';
import { objectsOf, SECRET, type SecretObject } from '../../store/kubernetes/index.ts';

/** The keys that a policy refers to. */
export interface PolicyKeys {
  readonly key?: EncryptionKey['secret'] | undefined;
  readonly backupKey?: EncryptionKey | undefined;
  readonly root?: Secret | undefined;
}

interface Reference {
  readonly name: string;
  readonly key: string;
}

/** Reads a policy's Secrets and checks its recipients. Errors: `usage`, starting with the path of the field. */
export async function readMaterial(client: KubeClient, { metadata, spec }: RotationPolicy): Promise<PolicyKeys> {
  const { keySecretRef, backupKey, deterministic } = spec.etcdEncryption ?? {};
  const invalid = (field: string, why: string): Error =>
    new OperationError('usage', `spec.etcdEncryption.${field}: ${why}`);

  async function read(field: string, { name, key }: Reference): Promise<Buffer> {
    const secret = await objectsOf<SecretObject>(client, SECRET, metadata.namespace).get(name);
    const value = secret?.data?.[key];
    if (typeof value === 'string') return Buffer.from(value, 'base64');
    throw invalid(field, secret === undefined ? `Secret ${name} not found` : `Secret ${name} has no key ${key}`);
  }

  async function readKey(
    field: string,
    reference: Reference,
    lengths: readonly number[],
  ): Promise<EncryptionKey['secret']> {
    const raw = await read(field, reference);
    const text = raw.toString('latin1').trim();
    const decoded = Buffer.from(text, 'base64');
    const isBase64 = decoded.toString('base64') === text && raw.length !== 32;
    const bytes = isBase64 && lengths.includes(decoded.length) ? decoded : raw;
    if (lengths.includes(bytes.length)) return Secret.of('encryption-key', bytes.toString('base64'));
    throw invalid(field, `Secret ${reference.name} must hold ${lengths.join(' or ')} bytes, raw or in base64`);
  }

  async function readRoot(field: string, reference: Reference): Promise<Secret> {
    const bytes = await read(field, reference);
    if (bytes.length >= MIN_ROOT_BYTES) return Secret.of('derivation-root', bytes.toString('base64'));
    throw invalid(
      field,
      `Secret ${reference.name} holds ${bytes.length} bytes; at least ${MIN_ROOT_BYTES} are required`,
    );
  }

  await checkRecipients(spec.export?.recipients ?? []);
  return {
    key: keySecretRef && (await readKey('keySecretRef', keySecretRef, [32])),
    root: deterministic && (await readRoot('deterministic.rootSecretRef', deterministic.rootSecretRef)),
    backupKey: backupKey && {
      provider: backupKey.provider,
      name: backupKey.name,
      secret: await readKey(
        'backupKey.secretRef',
        backupKey.secretRef,
        backupKey.provider === 'secretbox' ? [32] : [16, 24, 32],
      ),
    },
  };
}

async function checkRecipients(recipients: readonly string[]): Promise<void> {
  for (const [index, recipient] of recipients.entries()) {
    try {
      await createEnvelope({ recipients: [recipient] }, { armored: false }).seal(new Uint8Array(), 'export');
    } catch {
      throw new OperationError('usage', `spec.export.recipients[${index}]: not a valid age public key`);
    }
  }
}

/** A digest of the encryption settings. It changes exactly when the cluster needs a rotation to match the policy. */
export function settingsDigest(spec: EncryptionPolicy, { key, backupKey, root }: PolicyKeys): string {
  const { kms, resources = [], retainKeys, deterministic } = spec;
  const parts = [
    [spec.provider ?? (deterministic && 'secretbox'), kms?.name, kms?.endpoint],
    [...new Set(['secrets', ...resources])].sort(),
    retainKeys,
    [key?.expose(), backupKey?.provider, backupKey?.name, backupKey?.secret.expose()],
    [root?.expose(), deterministic?.replicationGroupID, deterministic?.dimension],
  ];
  return hash('sha256', JSON.stringify(parts)).slice(0, 16);
}

/**
 * Derives a pair's encryption key from a seed bundle. It takes `replicationGroupID` and `dimension` from the local
 * policy, so that a mismatch between the two sides shows as a different key check value.
 */
export function deriveFor(
  { spec }: RotationPolicy,
  { root }: PolicyKeys,
  seed: Pick<DerivationInputs, 'revision' | 'provider' | 'seed'>,
): DerivedKey {
  const pair = spec.etcdEncryption?.deterministic;
  if (pair === undefined || root === undefined) throw new Error('the policy does not use deterministic keys');
  return deriveKey(root, { ...seed, replicationGroupID: pair.replicationGroupID, dimension: pair.dimension });
}
