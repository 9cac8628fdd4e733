import type { EncryptionKey } from '../pki/index.ts';
import { keyThatOpens } from './ciphertext.ts';
import { type EtcdEntry, REGISTRY } from './entry.ts';
import { bytesField } from './protobuf.ts';
import { readSnapshot } from './snapshot.ts';

/**
 * The encryption provider and key name in the prefix of an etcd value. An unencrypted value has the provider `identity`
 * and no key name.
 */
export interface StoredKey {
  readonly provider: string;
  readonly keyName: string;
}

/** Which key encrypts a value in etcd. */
export interface Storage extends StoredKey {
  /** For KMS v2, the ID of the plugin's key. */
  readonly kmsKeyId?: string;
  /** The entry of `CensusOptions.keys` that decrypts the value. Its name may differ from `keyName`. */
  readonly openedBy?: EncryptionKey;
}

/** A number of objects, and the etcd keys of the first few. */
export interface ObjectCount {
  readonly count: number;
  readonly examples: readonly string[];
}

/** Counts the objects of one resource that are encrypted with the same key. */
export interface CensusGroup extends Storage, ObjectCount {
  /** The resource's directory in etcd: `secrets`, `minions`, `example.com/widgets`. */
  readonly directory: string;
}

/** The live objects of etcd, counted by the key that encrypts them. */
export interface Census {
  readonly groups: readonly CensusGroup[];
  /** Which encryption key each of the etcd keys in `CensusOptions.watch` uses. Omits those that do not exist. */
  readonly watched: Readonly<Record<string, Storage>>;
  /** The size of the values in each directory. */
  readonly bytes: ReadonlyMap<string, number>;
}

/** Options for counting etcd's objects by encryption key: how to read etcd, and what to look for. */
export interface CensusOptions {
  readonly snapshot: () => AsyncIterable<Uint8Array>;
  readonly watch?: readonly string[] | undefined;
  /** Keys to try to decrypt each value with. Values with one key name but different keys are counted separately. */
  readonly keys?: readonly EncryptionKey[] | undefined;
  /** kube-apiserver's `--etcd-prefix`, with a slash at each end. Default `/registry/`. */
  readonly prefix?: string | undefined;
  /** Gets each entry, with its resource's directory and the key that decrypts it. */
  readonly visit?: ((entry: EtcdEntry, directory: string, openedBy: EncryptionKey | undefined) => void) | undefined;
}

interface GroupResource {
  readonly group: string;
  readonly plural: string;
}

const EXAMPLES = 10;

/** Counts the live objects in a snapshot of etcd. */
export async function takeCensus(options: CensusOptions): Promise<Census> {
  return await countEntries(readSnapshot(options.snapshot()), options);
}

/** Counts the given entries by resource directory and encryption key. */
export async function countEntries(
  entries: AsyncIterable<EtcdEntry>,
  { watch = [], keys = [], prefix = REGISTRY, visit }: Omit<CensusOptions, 'snapshot'>,
): Promise<Census> {
  const groups = new Map<string, Omit<CensusGroup, keyof ObjectCount> & { count: number; examples: string[] }>();
  const watched: Record<string, Storage> = {};
  const bytes = new Map<string, number>();
  for await (const entry of entries) {
    const { key, value } = entry;
    const openedBy = keyThatOpens(keys, entry);
    const stored = { ...storedKeyOf(value), ...(openedBy && { openedBy }) };
    const directory = directoryOf(key, prefix);
    visit?.(entry, directory, openedBy);
    const id = `${directory}:${stored.provider}:${stored.keyName}:${stored.kmsKeyId}:${openedBy && keys.indexOf(openedBy)}`;
    const group = groups.getOrInsertComputed(id, () => ({ directory, ...stored, count: 0, examples: [] }));
    group.count += 1;
    bytes.set(directory, (bytes.get(directory) ?? 0) + value.length);
    if (group.examples.length < EXAMPLES) group.examples.push(key);
    if (watch.includes(key)) watched[key] = stored;
  }
  return { groups: [...groups].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, group]) => group), watched, bytes };
}

/** Reads the prefix `k8s:enc:<provider>:<version>:<name>:`. */
export function storedKeyOf(value: Buffer): StoredKey & { readonly kmsKeyId?: string } {
  const isEncrypted = value.toString('latin1', 0, 8) === 'k8s:enc:';
  if (!isEncrypted) return { provider: 'identity', keyName: '' };
  const versionAt = value.indexOf(':', 8) + 1;
  const nameAt = value.indexOf(':', versionAt) + 1;
  const end = value.indexOf(':', nameAt);
  const stored = { provider: value.toString('utf8', 8, versionAt - 1), keyName: value.toString('utf8', nameAt, end) };
  if (value.toString('latin1', 8, nameAt) !== 'kms:v2:') return stored;
  return { ...stored, kmsKeyId: kmsKeyIdOf(value.subarray(end + 1)) };
}

/**
 * Reads the key ID (field 2) of a KMS v2 EncryptedObject. Returns an empty ID for a damaged value, so that it never
 * counts as re-encrypted.
 */
function kmsKeyIdOf(message: Buffer): string {
  try {
    return bytesField(message, 2).toString();
  } catch {
    return '';
  }
}

/**
 * The resource directory of an etcd key, such as `secrets`. Empty for an etcd key outside `prefix`, whose value is
 * still counted under the key that encrypts it.
 */
export function directoryOf(key: string, prefix: string): string {
  if (!key.startsWith(prefix)) return '';
  const [first = '', second] = key.slice(prefix.length).split('/', 2);
  return first.includes('.') || first === 'services' ? `${first}/${second}` : first;
}

/** Built-in resources whose directory is not their plural. */
const DIRECTORIES: ReadonlyMap<string, string> = new Map([
  ['replicationcontrollers', 'controllers'],
  ['endpoints', 'services/endpoints'],
  ['nodes', 'minions'],
  ['services', 'services/specs'],
  ['ingresses', 'ingress'],
]);

/**
 * The etcd directories in which a resource may be stored. The directory of a custom resource starts with its API group,
 * and that of a built-in one does not. A `*.k8s.io` group can be either, so it gets both.
 */
export function directoriesOf({ group, plural }: GroupResource): string[] {
  const mayBeBuiltIn = !group.includes('.') || group.endsWith('.k8s.io');
  return [...(mayBeBuiltIn ? [DIRECTORIES.get(plural) ?? plural] : []), `${group}/${plural}`];
}

/**
 * Whether a stored value names `key`. A key name may contain a colon, and the stored prefix does not show where the
 * name ends, so only the part before the first colon is compared.
 */
export function isUnder(stored: StoredKey, key: StoredKey): boolean {
  return stored.provider === key.provider && stored.keyName === key.keyName.split(':')[0];
}
