import { expect } from 'vitest';
import { run } from '../run.ts';
import { worseThan } from './result.ts';
import { CORPUS, readResults } from './stored.ts';

export async function expectNoWorse(name: string): Promise<void> {
  const { result } = await run(CORPUS.get(name));
  expect(worseThan(readResults().get(name), result), `npm run corpus -- --verbose "${name}"`).toEqual([]);
}
