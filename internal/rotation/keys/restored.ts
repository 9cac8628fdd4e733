import { KeyRotationSpec } from '../../../api/v1alpha1/index.ts';
import { CURRENT_KEY_DOCUMENT } from '../../../api/v1alpha1/key-source.ts';
import { type Cipher, cipherFingerprint, type EncryptionLayout, isLocalKey } from '../../../pkg/machineconfig/index.ts';
import type { EncryptionKey } from '../../../pkg/pki/index.ts';
import { ciphersOf, clashes, distinct, includesCipher } from './adopt.ts';
import { temporaryName } from './key-name.ts';
import { keyedResources, writerFor } from './resources.ts';
import { type NewKey, needsPatch } from './route.ts';

/** The cluster's current encryption config and key, according to the store. */
export interface CurrentEncryption {
  readonly layout: EncryptionLayout;
  /** The key that writes Secrets. With a KMS, the bundle's key stands in for it. */
  readonly key: EncryptionKey;
}

/**
 * Combines an encryption config with the key that encrypts Secrets, falling back to the bundle's keys in `stored`.
 * `undefined` for a cluster that has no encryption key.
 */
export function currentEncryption(
  layout: EncryptionLayout,
  stored: readonly EncryptionKey[],
): CurrentEncryption | undefined {
  const key = [writerFor(layout, 'secrets'), ...stored].find(isLocalKey);
  return key && { layout, key };
}

/**
 * Changes the encryption config for an etcd restore so that the current key encrypts, and an old key, which may have
 * leaked, only decrypts. If both have the same name, the current key takes the temporary name that a rotation would
 * give it.
 */
export function writingWithCurrent(layout: EncryptionLayout, current: CurrentEncryption): EncryptionLayout {
  const { key } = current;
  const held = ciphersOf(layout);
  const writer = held.some((cipher) => clashes(cipher, key)) ? { ...key, name: temporaryName(key, held) } : key;
  const isCurrent = (cipher: Cipher): boolean =>
    [key, ...current.layout.flatMap(({ ciphers }) => ciphers.slice(0, 1))].some(
      (each) => cipherFingerprint(each) === cipherFingerprint(cipher),
    );
  return layout.map((rule) => {
    const [first] = rule.ciphers;
    const isOld = first !== undefined && isLocalKey(first) && !isCurrent(first);
    return isOld ? { ...rule, ciphers: distinct([writer, ...rule.ciphers]) } : rule;
  });
}

/**
 * The key rotation that rewrites every object with the current encryption, and purges data that the old keys can
 * decrypt.
 */
export function rotationToCurrent({ layout }: CurrentEncryption): KeyRotationSpec {
  const writer = writerFor(layout, 'secrets');
  const common: KeyRotationSpec = {
    keyFrom: { document: CURRENT_KEY_DOCUMENT },
    resources: keyedResources(layout),
    purgeHistory: true,
  };
  if (isLocalKey(writer)) {
    // A machine config allows key names that a spec does not. Omit such a name; `planRoute` takes it from the
    // encryption config.
    const keyName = KeyRotationSpec.shape.keyName.safeParse(writer.name).data;
    return { ...common, provider: writer.provider, ...(keyName && { keyName }) };
  }
  if (writer.provider !== 'kms') return common;
  const seconds = /^(\d+)s$/.exec(writer.timeout ?? '')?.[1];
  const kms = { name: writer.name, endpoint: writer.endpoint, ...(seconds && { timeoutSeconds: Number(seconds) }) };
  return { ...common, provider: 'kms', kms };
}

/**
 * Like `rotationToCurrent`, for nodes with the encryption config `held`. If they have only current keys, just a key
 * name is wrong. There is then nothing to purge, and without a patch the key keeps the name that the nodes write with.
 */
export function rotationFrom(held: EncryptionLayout, current: CurrentEncryption, hasPatch: boolean): KeyRotationSpec {
  const known = ciphersOf(current.layout).map(cipherFingerprint);
  const keys = ciphersOf(held).filter(({ provider }) => provider !== 'identity');
  const isCurrent = (key: Cipher): boolean => known.includes(cipherFingerprint(key));
  const hasTwoNames = keys.filter((key) => cipherFingerprint(key) === cipherFingerprint(current.key)).length > 1;
  if (!hasTwoNames || !keys.every(isCurrent)) return rotationToCurrent(current);
  return hasPatch
    ? { ...rotationToCurrent(current), purgeHistory: false }
    : { keyFrom: { document: CURRENT_KEY_DOCUMENT } };
}

/** The key material for the rotation to the current encryption. Keys that were retained for reading stay. */
export function currentKeyMaterial({ layout, key }: CurrentEncryption): NewKey {
  const writers = layout.flatMap(({ ciphers }) => ciphers.slice(0, 1)).filter(isLocalKey);
  const replaced = writers.filter(({ secret }) => secret.equals(key.secret));
  const readKeys = ciphersOf(layout)
    .filter(isLocalKey)
    .filter((cipher) => !includesCipher(replaced, cipher));
  return { secret: key.secret, readKeys, ...(needsPatch(layout, true) && { namedAs: layout }) };
}
