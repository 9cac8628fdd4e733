import { BinaryReader } from '@bufbuild/protobuf/wire';
import type { EncryptionKey } from '../pki/index.ts';
import { decrypt } from './ciphertext.ts';
import type { EtcdEntry } from './entry.ts';
import { bytesField } from './protobuf.ts';

/** The parts of a Kubernetes Secret that show who maintains it and what it holds. */
export interface SecretContent {
  /** `namespace/name` */
  readonly name: string;
  readonly type: string;
  readonly labelKeys: readonly string[];
  readonly ownerApiVersions: readonly string[];
  readonly values: readonly Buffer[];
}

const MAGIC = 'k8s\0';

/** Field numbers in the messages of Kubernetes. */
const ENVELOPE = { raw: 2 };
const SECRET = { metadata: 1, data: 2, type: 3 };
const CONFIG_MAP = { data: 2 };
const METADATA = { name: 1, namespace: 3, labels: 11, owners: 13 };
const OWNER = { apiVersion: 5 };
const MAP_ENTRY = { key: 1, value: 2 };

/** Decodes a Secret from etcd. `undefined` if `key` does not open it, as with a KMS, or it is not stored as protobuf. */
export function readStoredSecret(entry: EtcdEntry, key: EncryptionKey | undefined): SecretContent | undefined {
  try {
    const secret = objectIn(entry, key);
    const metadata = bytesField(secret, SECRET.metadata);
    const name = `${textField(metadata, METADATA.namespace)}/${textField(metadata, METADATA.name)}`;
    if (!entry.key.endsWith(`/${name}`)) return undefined;
    return {
      name,
      type: textField(secret, SECRET.type),
      labelKeys: repeatedField(metadata, METADATA.labels).map((each) => textField(each, MAP_ENTRY.key)),
      ownerApiVersions: repeatedField(metadata, METADATA.owners).map((each) => textField(each, OWNER.apiVersion)),
      values: repeatedField(secret, SECRET.data).map((each) => bytesField(each, MAP_ENTRY.value)),
    };
  } catch {
    return undefined;
  }
}

/** One value of a ConfigMap in etcd. `undefined` as for {@link readStoredSecret}, or if there is no such value. */
export function readConfigMapValue(entry: EtcdEntry, key: EncryptionKey | undefined, name: string): string | undefined {
  try {
    const data = repeatedField(objectIn(entry, key), CONFIG_MAP.data);
    const found = data.find((each) => textField(each, MAP_ENTRY.key) === name);
    return found && textField(found, MAP_ENTRY.value);
  } catch {
    return undefined;
  }
}

function objectIn(entry: EtcdEntry, key: EncryptionKey | undefined): Buffer {
  const plain = Buffer.from((key && decrypt([key], entry)?.plaintext) ?? entry.value);
  if (plain.toString('latin1', 0, MAGIC.length) !== MAGIC) throw new TypeError('not a protobuf object');
  return bytesField(plain.subarray(MAGIC.length), ENVELOPE.raw);
}

function textField(message: Buffer, number: number): string {
  return bytesField(message, number).toString();
}

function repeatedField(message: Buffer, number: number): Buffer[] {
  const reader = new BinaryReader(message);
  const values: Buffer[] = [];
  while (reader.pos < reader.len) {
    const [field, type] = reader.tag();
    if (field === number) values.push(Buffer.from(reader.bytes()));
    else reader.skip(type);
  }
  return values;
}
