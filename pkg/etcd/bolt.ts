import { badSnapshot } from './entry.ts';
import type { Spool } from './spool.ts';

// A reader for bbolt, the B+tree file behind etcd. All numbers are little-endian.
//   page:           id u64, flags u16, count u16, overflow u32, then `count` elements of 16 bytes
//   branch element: key offset u32, key size u32, child page u64
//   leaf element:   flags u32, key offset u32, key size u32, value size u32
//   bucket value:   root page u64, sequence u64, then the page itself if the root is 0
const HEADER_BYTES = 16;
const ELEMENT_BYTES = 16;
const BRANCH = 0x01;
const LEAF = 0x02;
const MAGIC = 0xed0cdaed;
const META = { magic: 16, pageSize: 24, root: 32, transaction: 64, bytes: 80 };
const MAX_DEPTH = 32;

/** One record of a bucket. */
export interface BoltRecord {
  readonly key: Buffer;
  readonly value: Buffer;
}

/** The records of a top-level bucket, from the last key to the first. */
export function* readBucketBackwards(file: Pick<Spool, 'read' | 'size'>, name: string): Generator<BoltRecord> {
  const first = file.read(0, META.bytes);
  if (first.readUInt32LE(META.magic) !== MAGIC) throw badSnapshot('it is not a bbolt database');
  const pageSize = first.readUInt32LE(META.pageSize);
  const second = file.read(pageSize, META.bytes);
  const meta = first.readBigUInt64LE(META.transaction) > second.readBigUInt64LE(META.transaction) ? first : second;
  let unread = file.size;

  function readPage(id: bigint): Buffer {
    const page = file.read(Number(id) * pageSize, pageSize);
    const size = (page.readUInt32LE(12) + 1) * pageSize;
    unread -= size;
    if (unread < 0) throw badSnapshot('its pages do not form a tree');
    return size === pageSize ? page : file.read(Number(id) * pageSize, size);
  }

  function* walk(page: Buffer, depth: number): Generator<BoltRecord> {
    const kind = page.readUInt16LE(8);
    if ((kind !== BRANCH && kind !== LEAF) || depth > MAX_DEPTH) throw badSnapshot('its pages do not form a tree');
    for (let index = page.readUInt16LE(10) - 1; index >= 0; index -= 1) {
      const element = page.subarray(HEADER_BYTES + index * ELEMENT_BYTES);
      if (kind === LEAF) yield recordOf(element);
      else yield* walk(readPage(element.readBigUInt64LE(8)), depth + 1);
    }
  }

  const bucket = [...walk(readPage(meta.readBigUInt64LE(META.root)), 0)].find(({ key }) => key.toString() === name);
  if (bucket === undefined) throw badSnapshot(`it has no bucket "${name}"`);
  const root = bucket.value.readBigUInt64LE(0);
  yield* walk(root === 0n ? bucket.value.subarray(HEADER_BYTES) : readPage(root), 0);
}

function recordOf(element: Buffer): BoltRecord {
  const keyAt = element.readUInt32LE(4);
  const valueAt = keyAt + element.readUInt32LE(8);
  const end = valueAt + element.readUInt32LE(12);
  if (end > element.length) throw badSnapshot('a record extends beyond its page');
  return { key: element.subarray(keyAt, valueAt), value: element.subarray(valueAt, end) };
}
