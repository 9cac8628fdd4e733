import { BinaryReader, WireType } from '@bufbuild/protobuf/wire';
import type { EncryptionKey } from '../pki/index.ts';
import { directoryOf, isUnder, type ObjectCount, type StoredKey, storedKeyOf } from './census.ts';
import { keyThatOpensStart, startsLikeObject } from './ciphertext.ts';
import type { EtcdEntry } from './entry.ts';
import { verifySnapshot } from './snapshot.ts';

/** Selects the values that must no longer be anywhere in an etcd database file, such as those under an old key. */
export interface RemnantOptions {
  /** kube-apiserver's `--etcd-prefix`, with a slash at each end. */
  readonly prefix: string;
  /** Report the values that one of these keys decrypts. */
  readonly keys: readonly EncryptionKey[];
  /** Report the values whose prefix names one of these KMS providers. Their keys are not available to decrypt with. */
  readonly providers: readonly StoredKey[];
  /** Report unencrypted values in these resource directories, such as `secrets`. */
  readonly encrypted: ReadonlySet<string>;
}

/** The result of searching a snapshot: the values that match `RemnantOptions`, and how many values were examined. */
export interface Remnants extends ObjectCount {
  readonly examined: number;
}

const EXAMPLES = 10;
/** In etcd's KeyValue message: the tag of the key field, and the number of the value field. */
const KEY_TAG = 0x0a;
const VALUE_FIELD = 5;
/** The bytes before an etcd key: a protobuf tag, and a length of up to two bytes. */
const HEAD_BYTES = 3;
/**
 * How many bytes of each record to read: enough for the longest etcd key, its revision numbers, and the value's
 * encryption prefix and first cipher block.
 */
const RECORD_BYTES = 2_048;
/** Talos sends a snapshot in very small chunks, so they are joined into windows of this size. */
const WINDOW_BYTES = 1024 * 1024;

/**
 * Searches every byte of a snapshot for records, as someone who stole it would: old revisions and free pages count as
 * well as live keys. Nothing is written to disk, and only the first block of a value is decrypted.
 *
 * @throws {EtcdError} `bad-snapshot`
 */
export async function findRemnants(chunks: AsyncIterable<Uint8Array>, options: RemnantOptions): Promise<Remnants> {
  const found = { examined: 0, count: 0, examples: [] as string[] };
  for await (const record of recordsIn(verifySnapshot(chunks), options.prefix)) {
    found.examined += 1;
    if (!isRemnant(record, options)) continue;
    found.count += 1;
    if (found.examples.length < EXAMPLES && !found.examples.includes(record.key)) found.examples.push(record.key);
  }
  return found;
}

function isRemnant({ key, value }: EtcdEntry, { prefix, keys, providers, encrypted }: RemnantOptions): boolean {
  const stored = storedKeyOf(value);
  if (stored.provider === 'identity') return encrypted.has(directoryOf(key, prefix)) && startsLikeObject(value);
  return providers.some((provider) => isUnder(stored, provider)) || keyThatOpensStart(keys, value) !== undefined;
}

/**
 * Yields each etcd key in the raw snapshot bytes, with the start of its value. The bytes are searched in overlapping
 * windows, so that a record on a boundary is not missed.
 */
async function* recordsIn(chunks: AsyncIterable<Uint8Array>, prefix: string): AsyncGenerator<EtcdEntry> {
  let pending: Uint8Array[] = [Buffer.alloc(HEAD_BYTES)];
  let size = 0;
  for await (const chunk of chunks) {
    pending.push(chunk);
    size += chunk.length;
    if (size < WINDOW_BYTES) continue;
    const window = Buffer.concat(pending);
    const end = window.length - RECORD_BYTES;
    yield* recordsBefore(window, end, prefix);
    pending = [window.subarray(end - HEAD_BYTES)];
    size = 0;
  }
  const window = Buffer.concat(pending);
  yield* recordsBefore(window, window.length, prefix);
}

function* recordsBefore(window: Buffer, end: number, prefix: string): Generator<EtcdEntry> {
  for (let at = window.indexOf(prefix, HEAD_BYTES); at >= 0 && at < end; at = window.indexOf(prefix, at + 1)) {
    const start = (window[at - 2] ?? 0) >= 0x80 ? at - 3 : at - 2;
    const record = window[start] === KEY_TAG ? recordIn(window.subarray(start, at + RECORD_BYTES)) : undefined;
    if (record !== undefined) yield record;
  }
}

/** Parses a KeyValue message. Only revision numbers may lie between key and value. A deletion has no value. */
function recordIn(bytes: Buffer): EtcdEntry | undefined {
  const reader = new BinaryReader(bytes.subarray(1));
  try {
    const key = reader.string();
    for (let previous = 1; ;) {
      const [field, type] = reader.tag();
      if (field === VALUE_FIELD && type === WireType.LengthDelimited) {
        const length = reader.uint32();
        return { key, value: bytes.subarray(1 + reader.pos).subarray(0, length) };
      }
      if (field <= previous || field > VALUE_FIELD || type !== WireType.Varint) return undefined;
      reader.skip(type);
      previous = field;
    }
  } catch {
    return undefined;
  }
}
