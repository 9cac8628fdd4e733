import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { LONG_FILES, placeOf } from './file-order.ts';

describe('the order of test files', () => {
  it('begins with the slowest file', () => {
    expect(placeOf('/home/somebody/ichor/test/e2e/three-and-one.test.ts')).toBe(0);
  });

  it('puts unlisted files after the listed ones', () => {
    expect(placeOf('/home/somebody/ichor/test/tools/pins.test.ts')).toBe(LONG_FILES.length);
    expect(placeOf('/home/somebody/ichor/test/e2e/not-three-and-one.test.ts')).toBe(LONG_FILES.length);
  });

  it.each(LONG_FILES)('lists %s, and that file exists', (name) => {
    expect(existsSync(join(import.meta.dirname, '..', '..', name))).toBe(true);
  });
});
