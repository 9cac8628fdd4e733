import { createHash } from 'node:crypto';
import { setImmediate } from 'node:timers/promises';
import { readBucketBackwards } from './bolt.ts';
import { badSnapshot, type EtcdEntry } from './entry.ts';
import { bytesField } from './protobuf.ts';
import { Spool } from './spool.ts';

const CHECKSUM_BYTES = 32;
/** Field numbers of etcd's KeyValue message. */
const KEY_VALUE = { key: 1, value: 5 };
/** The length of a bbolt record key, which is a revision. The key of a deletion has one more byte. */
const REVISION_BYTES = 17;
/** Yield to timers and the garbage collector after this many bytes. */
const TURN_BYTES = 1024 * 1024;

/** Passes a snapshot through, and throws at its end unless the SHA-256 that etcd appends matches. */
export async function* verifySnapshot(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  const hash = createHash('sha256');
  let tail = Buffer.alloc(0);
  for await (const chunk of chunks) {
    const bytes = Buffer.concat([tail, chunk]);
    hash.update(bytes.subarray(0, -CHECKSUM_BYTES));
    tail = bytes.subarray(-CHECKSUM_BYTES);
    yield chunk;
  }
  if (!hash.digest().equals(tail)) throw badSnapshot('its checksum does not match');
}

/**
 * The live keys of a snapshot: superseded revisions and deleted keys are left out. Memory holds the names of the keys,
 * but not their values.
 *
 * @throws {EtcdError} `bad-snapshot`
 */
export function readSnapshot(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<EtcdEntry> {
  return readRevisions(chunks, 'live');
}

/** The revisions that `readSnapshot` leaves out, and that a compaction removes. */
export function readHistory(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<EtcdEntry> {
  return readRevisions(chunks, 'superseded');
}

type Revisions = 'live' | 'superseded';

async function* readRevisions(chunks: AsyncIterable<Uint8Array>, wanted: Revisions): AsyncGenerator<EtcdEntry> {
  const spool = new Spool();
  try {
    let bytes = 0;
    for await (const chunk of verifySnapshot(chunks)) {
      spool.append(chunk);
      bytes += chunk.length;
      if (bytes > TURN_BYTES) bytes = await takeTurn();
    }
    yield* entriesOf(spool, wanted);
  } catch (error) {
    throw error instanceof RangeError ? badSnapshot(error.message) : error;
  } finally {
    spool.close();
  }
}

/**
 * Yields either the live or the superseded entries of a snapshot. Records are sorted by revision, so reading backwards
 * finds the newest record of each key first.
 */
async function* entriesOf(spool: Spool, wanted: Revisions): AsyncGenerator<EtcdEntry> {
  const seen = new Set<string>();
  let bytes = 0;
  for (const record of readBucketBackwards(spool, 'key')) {
    const entry = {
      key: bytesField(record.value, KEY_VALUE.key).toString(),
      value: bytesField(record.value, KEY_VALUE.value),
    };
    if (seen.has(entry.key) === (wanted === 'superseded') && record.key.length === REVISION_BYTES) yield entry;
    seen.add(entry.key);
    bytes += record.value.length;
    if (bytes > TURN_BYTES) bytes = await takeTurn();
  }
}

/**
 * Lets timers run, such as the renewal of a lock. Under `--expose-gc` it also frees the buffers that were just read:
 * they hardly fill V8's heap, so V8 would let about 70 MB of them pile up.
 */
function takeTurn(): Promise<0> {
  globalThis.gc?.({ type: 'minor' });
  return setImmediate(0);
}
