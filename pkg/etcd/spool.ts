import { createCipheriv, randomBytes, randomUUID } from 'node:crypto';
import { closeSync, openSync, readSync, unlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

const BLOCK_BYTES = 16;

/**
 * Random access to a stream of any size. What exceeds the memory buffer goes to a temporary file that has no name and
 * is encrypted with a key that only this object holds, so a kill leaves nothing readable behind.
 */
export class Spool {
  readonly #key = randomBytes(32);
  readonly #buffer: Buffer;
  #buffered = 0;
  #written = 0;
  #file: number | undefined;

  constructor(memoryBytes: number = 4 * 1024 * 1024) {
    this.#buffer = Buffer.allocUnsafe(memoryBytes);
  }

  get size(): number {
    return this.#written + this.#buffered;
  }

  append(bytes: Uint8Array): void {
    for (let offset = 0; offset < bytes.length;) {
      if (this.#buffered === this.#buffer.length) this.#flush();
      const part = bytes.subarray(offset, offset + this.#buffer.length - this.#buffered);
      this.#buffer.set(part, this.#buffered);
      this.#buffered += part.length;
      offset += part.length;
    }
  }

  /** Reads a range of the appended bytes. @throws {RangeError} if it extends beyond the end. */
  read(offset: number, length: number): Buffer {
    if (offset + length > this.size) throw new RangeError(`byte ${offset + length} is beyond the end`);
    if (this.#file === undefined) return this.#buffer.subarray(offset, offset + length);
    if (this.#buffered > 0) this.#flush();
    const bytes = Buffer.allocUnsafe(length);
    return this.#crypt(bytes.subarray(0, readSync(this.#file, bytes, 0, length, offset)), offset);
  }

  close(): void {
    if (this.#file !== undefined) closeSync(this.#file);
    this.#file = undefined;
  }

  #flush(): void {
    if (this.#file === undefined) {
      const path = join(tmpdir(), `ichor-${randomUUID()}`);
      this.#file = openSync(path, 'wx+', 0o600);
      unlinkSync(path);
    }
    writeFileSync(this.#file, this.#crypt(this.#buffer.subarray(0, this.#buffered), this.#written));
    this.#written += this.#buffered;
    this.#buffered = 0;
  }

  /** Encrypts or decrypts the bytes at `offset`. In counter mode both are the same, and can start at any offset. */
  #crypt(bytes: Buffer, offset: number): Buffer {
    const counter = Buffer.alloc(BLOCK_BYTES);
    counter.writeBigUInt64BE(BigInt(Math.floor(offset / BLOCK_BYTES)), 8);
    const cipher = createCipheriv('aes-256-ctr', this.#key, counter);
    cipher.update(Buffer.alloc(offset % BLOCK_BYTES));
    return cipher.update(bytes);
  }
}
