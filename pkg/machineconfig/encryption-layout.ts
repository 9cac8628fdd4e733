import { hash } from 'node:crypto';
import { parse } from 'yaml';
import { type EncryptionKey, parseEncryptionKey } from '../pki/index.ts';
import { MachineConfigError } from './error.ts';
import type { Value } from './yaml/emit.ts';

/** A KMS v2 plugin. */
export interface KmsProvider {
  readonly provider: 'kms';
  readonly name: string;
  readonly endpoint: string;
  /** A Go duration. */
  readonly timeout?: string;
}

/** No encryption. */
export const IDENTITY = { provider: 'identity', name: '' } as const;

/** One key or provider with which kube-apiserver reads stored objects: a local key, a KMS plugin or `identity`. */
export type Cipher = EncryptionKey | KmsProvider | typeof IDENTITY;

/** One rule of an EncryptionConfiguration: its resources and their ciphers. The first cipher encrypts new writes. */
export interface LayoutRule {
  readonly resources: readonly string[];
  readonly ciphers: readonly Cipher[];
}

/** The rules of an EncryptionConfiguration, independent of how the YAML groups or formats them. */
export type EncryptionLayout = readonly LayoutRule[];

/** Whether a cipher's key is part of the config. */
export function isLocalKey(cipher: Cipher): cipher is EncryptionKey {
  return 'secret' in cipher;
}

/** The provider and key name as they appear in the prefix of an encrypted etcd value, for example `secretbox:key2`. */
export function cipherLabel({ provider, name }: { readonly provider: string; readonly name: string }): string {
  return provider === 'identity' ? provider : `${provider}:${name}`;
}

/** SHA-256 of a key's bytes, or of a KMS plugin's endpoint. */
export function cipherFingerprint(cipher: Cipher): string {
  if (!isLocalKey(cipher)) return hash('sha256', cipher.provider === 'kms' ? cipher.endpoint : '');
  return fingerprints.getOrInsertComputed(cipher.secret, () =>
    hash('sha256', Buffer.from(cipher.secret.expose(), 'base64')),
  );
}

// Caches fingerprints and digests, because a rotation keeps comparing each node's encryption rules with each step's.
const fingerprints = new WeakMap<EncryptionKey['secret'], string>();
const digests = new WeakMap<EncryptionLayout, string>();

/** An ID that is equal for two ciphers that can read each other's ciphertexts. */
export function cipherId(cipher: Cipher): string {
  return `${cipherLabel(cipher)} ${cipherFingerprint(cipher)}`;
}

/** A digest of a list of encryption rules. It is equal for two lists that encrypt and decrypt in the same way. */
export function layoutDigest(layout: EncryptionLayout): string {
  const found =
    digests.get(layout) ??
    hash('sha256', JSON.stringify(layout.map(({ resources, ciphers }) => [resources, ciphers.map(cipherId)])));
  digests.set(layout, found);
  return found;
}

/** Builds a rule's `providers` list, with the keys in plain text. Adjacent keys of one provider share an entry. */
export function providerValues(ciphers: readonly Cipher[]): Value[] {
  const values: Value[] = [];
  let keys: Value[] = [];
  for (const [index, cipher] of ciphers.entries()) {
    if (isLocalKey(cipher)) {
      if (ciphers[index - 1]?.provider !== cipher.provider) {
        keys = [];
        values.push({ [cipher.provider]: { keys } });
      }
      keys.push({ name: cipher.name, secret: cipher.secret.expose() });
    } else {
      const { provider, ...settings } = cipher;
      values.push({ [provider]: provider === 'kms' ? { apiVersion: 'v2', ...settings } : {} });
    }
  }
  return values;
}

/** Builds the `resources` list of an EncryptionConfiguration, with the keys in plain text. */
export function layoutValues(layout: EncryptionLayout): Value[] {
  return layout.map(({ resources, ciphers }) => ({ providers: providerValues(ciphers), resources }));
}

/**
 * Reads the `resources` list of an EncryptionConfiguration.
 *
 * @throws {MachineConfigError} for an unknown provider or KMS v1.
 */
export function layoutFrom(rules: unknown, where: string): EncryptionLayout {
  return mappingsOf(rules).map(({ resources, providers }) => ({
    resources: Array.isArray(resources) ? resources.map(String) : [],
    ciphers: mappingsOf(providers)
      .flatMap((entry) => Object.entries(entry))
      .flatMap(([provider, body]) => ciphersOf(provider, Object(body), where)),
  }));
}

/** Reads the file that Talos renders for kube-apiserver. */
export function parseEncryptionFile(text: string, where: string): EncryptionLayout {
  // Turn off `prettyErrors`, because those errors quote the YAML text, which holds keys.
  return layoutFrom(parse(text, { prettyErrors: false, logLevel: 'error', schema: 'failsafe' })?.resources, where);
}

function ciphersOf(provider: string, body: Readonly<Record<string, unknown>>, where: string): Cipher[] {
  if (provider === 'identity') return [IDENTITY];
  if (provider === 'secretbox' || provider === 'aescbc' || provider === 'aesgcm') {
    return mappingsOf(body.keys).map(({ name, secret }) =>
      parseEncryptionKey(provider, String(name), String(secret), where),
    );
  }
  if (provider === 'kms' && body.apiVersion === 'v2') {
    const { name, endpoint, timeout } = body;
    return [
      { provider, name: String(name), endpoint: String(endpoint), ...(typeof timeout === 'string' && { timeout }) },
    ];
  }
  const found = provider === 'kms' ? 'KMS v1' : provider;
  throw new MachineConfigError('bad-value', `the encryption provider ${found} is not supported`, { where });
}

function mappingsOf(list: unknown): Readonly<Record<string, unknown>>[] {
  return Array.isArray(list) ? list.map((item) => Object(item)) : [];
}
