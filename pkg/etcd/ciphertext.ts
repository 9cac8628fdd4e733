import { createCipheriv, createDecipheriv, randomBytes } from 'node:crypto';
import { xsalsa20, xsalsa20poly1305 } from '@noble/ciphers/salsa.js';
import type { EncryptionKey, EncryptionProvider } from '../pki/index.ts';
import type { EtcdEntry } from './entry.ts';

const BLOCK_BYTES = 16;
const SECRETBOX_NONCE_BYTES = 24;
const GCM_NONCE_BYTES = 12;
/** The first 32 bytes of a secretbox key stream are its Poly1305 key. */
const POLY1305_KEY_BYTES = 32;

/**
 * How one encryption provider encrypts and decrypts etcd values. `body` is a value without its `k8s:enc:` prefix.
 * Decrypting with a wrong key may throw.
 */
interface Format {
  decrypt(key: Buffer, body: Buffer, etcdKey: string): Uint8Array | undefined;
  encrypt(key: Buffer, plaintext: Uint8Array, etcdKey: string): Uint8Array[];
  firstBlock(key: Buffer, body: Buffer): Uint8Array;
}

const FORMATS: Readonly<Record<EncryptionProvider, Format>> = {
  // Layout: nonce, tag, ciphertext.
  secretbox: {
    decrypt: (key, body) =>
      xsalsa20poly1305(key, body.subarray(0, SECRETBOX_NONCE_BYTES)).decrypt(body.subarray(SECRETBOX_NONCE_BYTES)),
    encrypt(key, plaintext) {
      const nonce = randomBytes(SECRETBOX_NONCE_BYTES);
      return [nonce, xsalsa20poly1305(key, nonce).encrypt(plaintext)];
    },
    firstBlock(key, body) {
      const block = body.subarray(SECRETBOX_NONCE_BYTES + BLOCK_BYTES).subarray(0, BLOCK_BYTES);
      const padded = Buffer.concat([Buffer.alloc(POLY1305_KEY_BYTES), block]);
      return xsalsa20(key, body.subarray(0, SECRETBOX_NONCE_BYTES), padded).subarray(POLY1305_KEY_BYTES);
    },
  },
  // Layout: nonce, ciphertext, tag. The etcd key is authenticated as additional data.
  aesgcm: {
    decrypt(key, body, etcdKey) {
      const decipher = createDecipheriv(gcmOf(key), key, body.subarray(0, GCM_NONCE_BYTES), {
        authTagLength: BLOCK_BYTES,
      });
      decipher.setAAD(Buffer.from(etcdKey)).setAuthTag(body.subarray(-BLOCK_BYTES));
      const plaintext = decipher.update(body.subarray(GCM_NONCE_BYTES, -BLOCK_BYTES));
      decipher.final();
      return plaintext;
    },
    encrypt(key, plaintext, etcdKey) {
      const nonce = randomBytes(GCM_NONCE_BYTES);
      const cipher = createCipheriv(gcmOf(key), key, nonce).setAAD(Buffer.from(etcdKey));
      return [nonce, cipher.update(plaintext), cipher.final(), cipher.getAuthTag()];
    },
    firstBlock: (key, body) =>
      createDecipheriv(gcmOf(key), key, body.subarray(0, GCM_NONCE_BYTES)).update(
        body.subarray(GCM_NONCE_BYTES, GCM_NONCE_BYTES + BLOCK_BYTES),
      ),
  },
  // Layout: IV, padded ciphertext. CBC is not authenticated, so check that the plaintext starts like an object.
  aescbc: {
    decrypt(key, body) {
      const decipher = createDecipheriv(`aes-${key.length * 8}-cbc`, key, body.subarray(0, BLOCK_BYTES));
      const plaintext = Buffer.concat([decipher.update(body.subarray(BLOCK_BYTES)), decipher.final()]);
      return startsLikeObject(plaintext) ? plaintext : undefined;
    },
    encrypt(key, plaintext) {
      const iv = randomBytes(BLOCK_BYTES);
      const cipher = createCipheriv(`aes-${key.length * 8}-cbc`, key, iv);
      return [iv, cipher.update(plaintext), cipher.final()];
    },
    firstBlock: (key, body) =>
      createDecipheriv(`aes-${key.length * 8}-cbc`, key, body.subarray(0, BLOCK_BYTES))
        .setAutoPadding(false)
        .update(body.subarray(BLOCK_BYTES, 2 * BLOCK_BYTES)),
  },
};

function gcmOf(key: Buffer): 'aes-256-gcm' {
  return `aes-${key.length * 8}-gcm` as 'aes-256-gcm';
}

/** Whether bytes start as kube-apiserver's protobuf, JSON or CBOR encoding of an object does. */
export function startsLikeObject(bytes: Uint8Array): boolean {
  const start = Buffer.from(bytes.subarray(0, BLOCK_BYTES)).toString('latin1');
  return (
    start.startsWith('k8s\0\n') || /^(\{"[ -~]{14}|\xd9\xd9\xf7[\xa1-\xb7][\x41-\x57\x61-\x77][a-z]{4})/.test(start)
  );
}

/**
 * The key that decrypts a stored value. Two keys can share a name, so every key of the value's provider is tried,
 * starting with those that the value names. Returns `undefined` for an unencrypted or KMS value.
 */
export function keyThatOpens<Key extends EncryptionKey>(keys: readonly Key[], entry: EtcdEntry): Key | undefined {
  return decrypt(keys, entry)?.key;
}

/** Like `keyThatOpens` for a value whose end may be missing. Only its first block is decrypted. */
export function keyThatOpensStart<Key extends EncryptionKey>(keys: readonly Key[], start: Buffer): Key | undefined {
  return firstToOpen(keys, start, (format, key, body) => {
    const block = format.firstBlock(key, body);
    return startsLikeObject(block) ? block : undefined;
  })?.key;
}

/** The value as kube-apiserver would store it under the key `to`, or `undefined` if none of `from` decrypts it. */
export function reencrypt(entry: EtcdEntry, from: readonly EncryptionKey[], to: EncryptionKey): Buffer | undefined {
  const opened = decrypt(from, entry);
  if (opened === undefined) return undefined;
  const body = FORMATS[to.provider].encrypt(bytesOf(to), opened.plaintext, entry.key);
  return Buffer.concat([Buffer.from(fullPrefix(to)), ...body]);
}

interface Opened<Key> {
  readonly key: Key;
  readonly plaintext: Uint8Array;
}

/** Like `keyThatOpens`, with the plaintext. */
export function decrypt<Key extends EncryptionKey>(keys: readonly Key[], entry: EtcdEntry): Opened<Key> | undefined {
  return firstToOpen(keys, entry.value, (format, key, body) => format.decrypt(key, body, entry.key));
}

function firstToOpen<Key extends EncryptionKey>(
  keys: readonly Key[],
  value: Buffer,
  open: (format: Format, key: Buffer, body: Buffer) => Uint8Array | undefined,
): Opened<Key> | undefined {
  const startsWith = (prefix: string): boolean => value.toString('utf8', 0, Buffer.byteLength(prefix)) === prefix;
  const candidates = keys.filter((key) => startsWith(providerPrefix(key)));
  const named = candidates.filter((key) => startsWith(fullPrefix(key)));
  for (const key of new Set([...named, ...candidates])) {
    const bodyAt = named.includes(key)
      ? Buffer.byteLength(fullPrefix(key))
      : value.indexOf(':', providerPrefix(key).length) + 1;
    try {
      const plaintext = open(FORMATS[key.provider], bytesOf(key), value.subarray(bodyAt));
      if (plaintext !== undefined) return { key, plaintext };
    } catch {
      // The key is wrong or the value is damaged, so try the next key.
    }
  }
  return undefined;
}

function bytesOf({ secret }: EncryptionKey): Buffer {
  return Buffer.from(secret.expose(), 'base64');
}

function providerPrefix({ provider }: EncryptionKey): string {
  return `k8s:enc:${provider}:v1:`;
}

function fullPrefix(key: EncryptionKey): string {
  return `${providerPrefix(key)}${key.name}:`;
}
