import { createDecipheriv } from 'node:crypto';
import { xsalsa20, xsalsa20poly1305 } from '@noble/ciphers/salsa.js';
import type { EncryptionKey, EncryptionProvider } from '../pki/index.ts';
import type { EtcdEntry } from './entry.ts';

const BLOCK_BYTES = 16;
const SECRETBOX_NONCE_BYTES = 24;
const GCM_NONCE_BYTES = 12;
/** The first 32 bytes of a secretbox key stream are its Poly1305 key. */
const POLY1305_KEY_BYTES = 32;

/** One provider's format. `body` is a stored value without its prefix. Both functions may throw for a wrong key. */
interface Format {
  opens(key: Buffer, body: Buffer, etcdKey: string): boolean;
  firstBlock(key: Buffer, body: Buffer): Uint8Array;
}

const FORMATS: Readonly<Record<EncryptionProvider, Format>> = {
  // Nonce, tag, ciphertext.
  secretbox: {
    opens(key, body) {
      xsalsa20poly1305(key, body.subarray(0, SECRETBOX_NONCE_BYTES)).decrypt(body.subarray(SECRETBOX_NONCE_BYTES));
      return true;
    },
    firstBlock(key, body) {
      const block = body.subarray(SECRETBOX_NONCE_BYTES + BLOCK_BYTES).subarray(0, BLOCK_BYTES);
      const padded = Buffer.concat([Buffer.alloc(POLY1305_KEY_BYTES), block]);
      return xsalsa20(key, body.subarray(0, SECRETBOX_NONCE_BYTES), padded).subarray(POLY1305_KEY_BYTES);
    },
  },
  // Nonce, ciphertext, tag. The etcd key is authenticated too.
  aesgcm: {
    opens(key, body, etcdKey) {
      const algorithm = `aes-${key.length * 8}-gcm` as 'aes-256-gcm';
      const decipher = createDecipheriv(algorithm, key, body.subarray(0, GCM_NONCE_BYTES), {
        authTagLength: BLOCK_BYTES,
      });
      decipher.setAAD(Buffer.from(etcdKey)).setAuthTag(body.subarray(-BLOCK_BYTES));
      decipher.update(body.subarray(GCM_NONCE_BYTES, -BLOCK_BYTES));
      decipher.final();
      return true;
    },
    firstBlock: (key, body) =>
      createDecipheriv(`aes-${key.length * 8}-gcm`, key, body.subarray(0, GCM_NONCE_BYTES)).update(
        body.subarray(GCM_NONCE_BYTES, GCM_NONCE_BYTES + BLOCK_BYTES),
      ),
  },
  // IV, padded ciphertext. Nothing is authenticated, so the plaintext must also start like an object.
  aescbc: {
    opens(key, body) {
      const decipher = createDecipheriv(`aes-${key.length * 8}-cbc`, key, body.subarray(0, BLOCK_BYTES));
      return startsLikeObject(Buffer.concat([decipher.update(body.subarray(BLOCK_BYTES)), decipher.final()]));
    },
    firstBlock: (key, body) =>
      createDecipheriv(`aes-${key.length * 8}-cbc`, key, body.subarray(0, BLOCK_BYTES))
        .setAutoPadding(false)
        .update(body.subarray(BLOCK_BYTES, 2 * BLOCK_BYTES)),
  },
};

/** Whether bytes start as kube-apiserver's protobuf, JSON or CBOR encoding of an object does. */
export function startsLikeObject(bytes: Uint8Array): boolean {
  const start = Buffer.from(bytes.subarray(0, BLOCK_BYTES)).toString('latin1');
  return (
    start.startsWith('k8s\0\n') || /^(\{"[ -~]{14}|\xd9\xd9\xf7[\xa1-\xb7][\x41-\x57\x61-\x77][a-z]{4})/.test(start)
  );
}

/**
 * The key that decrypts a stored value. Names prove nothing, because two keys can share one, so every key of the
 * value's provider is tried, those with the value's name first. An unencrypted or KMS value has no such key.
 */
export function keyThatOpens<Key extends EncryptionKey>(keys: readonly Key[], entry: EtcdEntry): Key | undefined {
  return firstKey(keys, entry.value, (format, key, body) => format.opens(key, body, entry.key));
}

/** Like `keyThatOpens` for a value whose end may be missing. Only its first block is decrypted. */
export function keyThatOpensStart<Key extends EncryptionKey>(keys: readonly Key[], start: Buffer): Key | undefined {
  return firstKey(keys, start, (format, key, body) => startsLikeObject(format.firstBlock(key, body)));
}

function firstKey<Key extends EncryptionKey>(
  keys: readonly Key[],
  value: Buffer,
  test: (format: Format, key: Buffer, body: Buffer) => boolean,
): Key | undefined {
  const startsWith = (prefix: string): boolean => value.toString('utf8', 0, Buffer.byteLength(prefix)) === prefix;
  const candidates = keys.filter((key) => startsWith(providerPrefix(key)));
  const named = candidates.filter((key) => startsWith(fullPrefix(key)));
  return [...new Set([...named, ...candidates])].find((key) => {
    const bodyAt = named.includes(key)
      ? Buffer.byteLength(fullPrefix(key))
      : value.indexOf(':', providerPrefix(key).length) + 1;
    try {
      return test(FORMATS[key.provider], Buffer.from(key.secret.expose(), 'base64'), value.subarray(bodyAt));
    } catch {
      return false;
    }
  });
}

function providerPrefix({ provider }: EncryptionKey): string {
  return `k8s:enc:${provider}:v1:`;
}

function fullPrefix(key: EncryptionKey): string {
  return `${providerPrefix(key)}${key.name}:`;
}
