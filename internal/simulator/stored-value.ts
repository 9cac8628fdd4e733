import { createCipheriv, hash } from 'node:crypto';
import { xsalsa20poly1305 } from '@noble/ciphers/salsa.js';
import type { StorageKey } from './encryption.ts';

/** The start of a Secret in kube-apiserver's protobuf encoding. */
const OBJECT = Buffer.from('k8s\0\n\x0c\n\x02v1\x12\x06Secret');

/** The value that kube-apiserver would store under an etcd key: a placeholder object, really encrypted. */
export function storedValue(etcdKey: string, { provider, name, secret }: StorageKey): Buffer {
  if (provider === 'identity') return OBJECT;
  if (provider === 'kms') return Buffer.from(`k8s:enc:kms:v2:${name}:`);
  // Decode the key. Tests may use any text as a key, so one of an invalid length is replaced by its hash below.
  const given = Buffer.from(secret, 'base64');
  const isValid = given.length === 32 || (provider !== 'secretbox' && [16, 24].includes(given.length));
  const body = encrypt(provider, isValid ? given : hash('sha256', secret, 'buffer'), etcdKey);
  return Buffer.concat([Buffer.from(`k8s:enc:${provider}:v1:${name}:`), ...body]);
}

/** Derives nonces from the etcd key, so that runs are reproducible. */
function encrypt(provider: string, key: Buffer, etcdKey: string): Uint8Array[] {
  const nonceOf = (bytes: number): Buffer => hash('sha256', etcdKey, 'buffer').subarray(0, bytes);
  if (provider === 'secretbox') return [nonceOf(24), xsalsa20poly1305(key, nonceOf(24)).encrypt(OBJECT)];
  if (provider === 'aescbc') {
    const cipher = createCipheriv(`aes-${key.length * 8}-cbc`, key, nonceOf(16));
    return [nonceOf(16), cipher.update(OBJECT), cipher.final()];
  }
  const cipher = createCipheriv(`aes-${key.length * 8}-gcm` as 'aes-256-gcm', key, nonceOf(12));
  cipher.setAAD(Buffer.from(etcdKey));
  return [nonceOf(12), cipher.update(OBJECT), cipher.final(), cipher.getAuthTag()];
}
