import { createHash } from 'node:crypto';
import { BinaryWriter, WireType } from '@bufbuild/protobuf/wire';
import type { EtcdEntry } from '../../pkg/etcd/index.ts';

/** Layout of bbolt's file format (go.etcd.io/bbolt `internal/common`). */
const PAGE_BYTES = 4_096;
const PAGE_HEADER_BYTES = 16;
const MAGIC = 0xed0cdaed;
const FORMAT = 2;
const REVISION_BYTES = 17;
const FLAG_BRANCH = 0x01;
const FLAG_LEAF = 0x02;
const FLAG_META = 0x04;
const FLAG_FREELIST = 0x10;
/** The bbolt flag for a leaf page entry whose value is a bucket. */
const BUCKET = 0x01;
const ELEMENT_BYTES = 16;
const ROOT_PAGE = 3n;
const META_BUCKET_PAGE = 4n;
const FIRST_LEAF_PAGE = 5;
const LEAF_RECORDS = 256;

type Row = readonly [key: Buffer, value: Buffer];

function rowsOf(entries: readonly EtcdEntry[]): Row[] {
  return entries.map(({ key, value }, index): Row => {
    const record = new BinaryWriter().tag(1, WireType.LengthDelimited).string(key);
    return [revision(index + 1), Buffer.from(record.tag(5, WireType.LengthDelimited).bytes(value).finish())];
  });
}

/**
 * A snapshot as etcd sends it: a bbolt file with one revision per entry, then its SHA-256. The `freed` entries lie in
 * pages that the tree no longer reaches. `index` is the position in etcd's log.
 */
export function snapshotOf(
  storageVersion: string,
  entries: readonly EtcdEntry[],
  freed: readonly EtcdEntry[] = [],
  index: number = 1,
): Buffer {
  const rows = rowsOf(entries);
  const leaves: Buffer[] = [];
  let next = FIRST_LEAF_PAGE;
  do {
    const leaf = leafPage(BigInt(next), 0, rows.splice(0, LEAF_RECORDS));
    leaves.push(leaf);
    next += leaf.length / PAGE_BYTES;
  } while (rows.length > 0);
  const branch = branchPage(BigInt(next), leaves);
  const pages = BigInt(next + branch.length / PAGE_BYTES);
  const file = Buffer.concat([
    metaPage(0, pages),
    metaPage(1, pages),
    page(2n, FLAG_FREELIST),
    leafPage(ROOT_PAGE, BUCKET, [bucket('key', BigInt(next)), bucket('meta', META_BUCKET_PAGE)]),
    leafPage(META_BUCKET_PAGE, 0, [
      [Buffer.from('consistent_index'), revision(index).subarray(0, 8)],
      [Buffer.from('storageVersion'), Buffer.from(storageVersion)],
    ]),
    ...leaves,
    branch,
    ...(freed.length === 0 ? [] : [leafPage(pages, 0, rowsOf(freed.slice(-0xffff)))]),
  ]);
  return Buffer.concat([file, createHash('sha256').update(file).digest()]);
}

function revision(main: number): Buffer {
  const bytes = Buffer.alloc(REVISION_BYTES);
  bytes.writeBigUInt64BE(BigInt(main));
  bytes.write('_', 8);
  return bytes;
}

function bucket(name: string, root: bigint): Row {
  const header = Buffer.alloc(16);
  header.writeBigUInt64LE(root);
  return [Buffer.from(name), header];
}

function page(id: bigint, flags: number, elements = 0, dataBytes = 0): Buffer {
  const count = Math.ceil((PAGE_HEADER_BYTES + elements * ELEMENT_BYTES + dataBytes) / PAGE_BYTES);
  const bytes = Buffer.alloc(count * PAGE_BYTES);
  bytes.writeBigUInt64LE(id, 0);
  bytes.writeUInt16LE(flags, 8);
  bytes.writeUInt16LE(elements, 10);
  bytes.writeUInt32LE(count - 1, 12);
  return bytes;
}

function leafPage(id: bigint, elementFlags: number, rows: readonly Row[]): Buffer {
  const bytes = page(
    id,
    FLAG_LEAF,
    rows.length,
    rows.reduce((sum, [key, value]) => sum + key.length + value.length, 0),
  );
  let dataAt = PAGE_HEADER_BYTES + rows.length * ELEMENT_BYTES;
  for (const [index, [key, value]] of rows.entries()) {
    const at = PAGE_HEADER_BYTES + index * ELEMENT_BYTES;
    bytes.writeUInt32LE(elementFlags, at);
    bytes.writeUInt32LE(dataAt - at, at + 4);
    bytes.writeUInt32LE(key.length, at + 8);
    bytes.writeUInt32LE(value.length, at + 12);
    dataAt += key.copy(bytes, dataAt);
    dataAt += value.copy(bytes, dataAt);
  }
  return bytes;
}

function branchPage(id: bigint, leaves: readonly Buffer[]): Buffer {
  const bytes = page(id, FLAG_BRANCH, leaves.length, leaves.length * REVISION_BYTES);
  let dataAt = PAGE_HEADER_BYTES + leaves.length * ELEMENT_BYTES;
  for (const [index, leaf] of leaves.entries()) {
    const at = PAGE_HEADER_BYTES + index * ELEMENT_BYTES;
    bytes.writeUInt32LE(dataAt - at, at);
    bytes.writeUInt32LE(REVISION_BYTES, at + 4);
    bytes.writeBigUInt64LE(leaf.readBigUInt64LE(0), at + 8);
    dataAt += revision(index * LEAF_RECORDS + 1).copy(bytes, dataAt);
  }
  return bytes;
}

function metaPage(transaction: number, pages: bigint): Buffer {
  const bytes = page(BigInt(transaction), FLAG_META);
  const meta = bytes.subarray(PAGE_HEADER_BYTES);
  meta.writeUInt32LE(MAGIC, 0);
  meta.writeUInt32LE(FORMAT, 4);
  meta.writeUInt32LE(PAGE_BYTES, 8);
  // The flags (offset 12) and the root bucket's sequence (24) stay zero. Offset 16 is the root bucket's page.
  meta.writeBigUInt64LE(ROOT_PAGE, 16);
  meta.writeBigUInt64LE(2n, 32);
  meta.writeBigUInt64LE(pages, 40);
  meta.writeBigUInt64LE(BigInt(transaction), 48);
  meta.writeBigUInt64LE(fnv64(meta.subarray(0, 56)), 56);
  return bytes;
}

/** FNV-1a, 64 bits. */
function fnv64(bytes: Uint8Array): bigint {
  let hash = 0xcbf29ce484222325n;
  for (const byte of bytes) hash = BigInt.asUintN(64, (hash ^ BigInt(byte)) * 0x100000001b3n);
  return hash;
}
