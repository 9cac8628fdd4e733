import { expect, it, vi } from 'vitest';
import { createKeyCache } from './key-cache.ts';

it('reads each key once, and evicts the oldest', () => {
  const cached = createKeyCache(2);
  const read = vi.fn((_text) => false);

  for (const text of ['a', 'b', 'a', 'c', 'b', 'a']) expect(cached(text, () => read(text))).toBe(false);

  expect(read.mock.calls.flat()).toEqual(['a', 'b', 'c', 'a']);
});
