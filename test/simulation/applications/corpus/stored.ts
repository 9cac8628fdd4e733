// Each file has one line for each scenario. The results are apart, so that a change to them is easy to review.
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Scenario } from '../scenario.ts';
import type { Result } from './result.ts';

const RESULTS = join(import.meta.dirname, 'results.jsonl');

function readByName<T>(path: string): Map<string, T> {
  const lines = readFileSync(path, 'utf8').split('\n').filter(Boolean);
  return new Map(lines.map((line) => JSON.parse(line)).map(({ name, ...rest }) => [name, rest]));
}

export const CORPUS: ReadonlyMap<string, Scenario> = readByName(join(import.meta.dirname, 'scenarios.jsonl'));

export const readResults = (): Map<string, Result> => readByName(RESULTS);

export function record(name: string, result: Result): void {
  const results = readResults().set(name, result);
  const names = [...CORPUS.keys()].filter((each) => results.has(each));
  writeFileSync(RESULTS, names.map((each) => `${JSON.stringify({ name: each, ...results.get(each) })}\n`).join(''));
}
