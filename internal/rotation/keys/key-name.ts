import type { KeyRotationSpec } from '../../../api/v1alpha1/index.ts';
import { revisionOfKey } from '../../../api/v1alpha1/key-source.ts';
import { type Cipher, cipherFingerprint, cipherLabel, isLocalKey } from '../../../pkg/machineconfig/index.ts';
import type { EncryptionKey } from '../../../pkg/pki/index.ts';
import { clashes } from './adopt.ts';

/** The only name that `talosctl gen config` gives a secretbox key. */
export const TALOS_KEY_NAME = 'key2';

/** The name for a new key that inherits none from an old key. It is unique if the encryption rule has other keys. */
export function freshName(key: EncryptionKey, isAlone: boolean): string {
  return key.provider === 'secretbox' && isAlone ? TALOS_KEY_NAME : `key-${shortId(key)}`;
}

/**
 * The key in a rule whose name and provider the new key inherits, unless the spec asks for another provider. The key of
 * an Active/Standby pair is never chosen, because the other cluster identifies that key by its name.
 */
export function predecessorIn(ciphers: readonly Cipher[], { provider }: KeyRotationSpec): EncryptionKey | undefined {
  const [writer] = ciphers;
  if (writer === undefined || !isLocalKey(writer) || (provider ?? writer.provider) !== writer.provider)
    return undefined;
  // After a restore or a lost rotation, the write key has a temporary name. A later key in the list has its final name.
  const named = ciphers.filter(isLocalKey).find((key) => key.provider === writer.provider && !hasTemporaryName(key));
  const key = named ?? writer;
  return revisionOfKey(cipherLabel(key)) > 0 ? undefined : key;
}

/**
 * The name that a new key uses while an old key still has its final name. It differs from that final name and from the
 * names in `others`.
 */
export function temporaryName(key: EncryptionKey, others: readonly Cipher[]): string {
  let name = temporaryPrefix(key);
  while (name === key.name || others.some((other) => clashes(other, { ...key, name }))) name += '-new';
  return name;
}

/** Whether a key is under the name that a rotation or a restore gives it on the way to its final one. */
export function hasTemporaryName(key: EncryptionKey): boolean {
  return key.name.startsWith(temporaryPrefix(key));
}

function temporaryPrefix(key: Cipher): string {
  return `ichor-${shortId(key)}`;
}

function shortId(cipher: Cipher): string {
  return cipherFingerprint(cipher).slice(0, 12);
}
