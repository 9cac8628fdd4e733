import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { Spool } from './spool.ts';

it('a Spool buffer reads back any range of its bytes, whether they are in memory or overflowed to disk', async () => {
  const chunks = fc.array(fc.uint8Array({ maxLength: 100, size: 'max' }));
  const property = fc.property(chunks, fc.nat(), fc.nat(), (parts, a, b) => {
    const all = Buffer.concat(parts);
    const offset = a % (all.length + 1);
    const length = b % (all.length - offset + 1);
    const spool = new Spool(75);

    for (const part of parts) spool.append(part);

    expect(spool.read(offset, length)).toEqual(all.subarray(offset, offset + length));
    expect(() => spool.read(offset, all.length + 1)).toThrow(RangeError);
    spool.close();
  });
  await fc.assert(property, { seed: 1 });
});
