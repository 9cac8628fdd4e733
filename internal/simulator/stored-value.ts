import { createCipheriv, hash } from 'node:crypto';
import { BinaryWriter, WireType } from '@bufbuild/protobuf/wire';
import { xsalsa20poly1305 } from '@noble/ciphers/salsa.js';
import type { StorageKey } from './encryption.ts';

/** The start of a Secret in kube-apiserver's protobuf encoding. */
const OBJECT = Buffer.from('k8s\0\n\x0c\n\x02v1\x12\x06Secret');

/** A ConfigMap with only its data, in kube-apiserver's protobuf encoding. */
export function configMapValue(data: Readonly<Record<string, string>>): Buffer {
  const writer = new BinaryWriter();
  const field = (number: number): BinaryWriter => writer.tag(number, WireType.LengthDelimited);
  field(1).fork();
  field(1).string('v1');
  field(2).string('ConfigMap').join();
  field(2).fork();
  for (const [name, value] of Object.entries(data)) {
    field(2).fork();
    field(1).string(name);
    field(2).string(value).join();
  }
  return Buffer.concat([Buffer.from('k8s\0'), writer.join().finish()]);
}

/** The value that kube-apiserver would store under an etcd key: `object` or a placeholder, really encrypted. */
export function storedValue(etcdKey: string, { provider, name, secret }: StorageKey, object: Buffer = OBJECT): Buffer {
  if (provider === 'identity') return object;
  if (provider === 'kms') return Buffer.from(`k8s:enc:kms:v2:${name}:`);
  // Decode the key. Tests may use any text as a key, so one of an invalid length is replaced by its hash below.
  const given = Buffer.from(secret, 'base64');
  const isValid = given.length === 32 || (provider !== 'secretbox' && [16, 24].includes(given.length));
  const body = encrypt(provider, isValid ? given : hash('sha256', secret, 'buffer'), etcdKey, object);
  return Buffer.concat([Buffer.from(`k8s:enc:${provider}:v1:${name}:`), ...body]);
}

/** Derives nonces from the etcd key, so that runs are reproducible. */
function encrypt(provider: string, key: Buffer, etcdKey: string, object: Buffer): Uint8Array[] {
  const nonceOf = (bytes: number): Buffer => hash('sha256', etcdKey, 'buffer').subarray(0, bytes);
  if (provider === 'secretbox') return [nonceOf(24), xsalsa20poly1305(key, nonceOf(24)).encrypt(object)];
  if (provider === 'aescbc') {
    const cipher = createCipheriv(`aes-${key.length * 8}-cbc`, key, nonceOf(16));
    return [nonceOf(16), cipher.update(object), cipher.final()];
  }
  const cipher = createCipheriv(`aes-${key.length * 8}-gcm` as 'aes-256-gcm', key, nonceOf(12));
  cipher.setAAD(Buffer.from(etcdKey));
  return [nonceOf(12), cipher.update(object), cipher.final(), cipher.getAuthTag()];
}
