import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse } from 'yaml';

/** The status keeps only 50 changes, so it is read while the operation runs. */
const EVERY_MS = 10_000;

export interface StatusMessages extends Disposable {
  /** Each distinct message so far, in order, with the time, stage and reason of its first appearance. */
  lines(): string[];
}

/** Collects the status messages of the operations in a cluster directory. */
export function collectStatusMessages(directory: string): StatusMessages {
  const folder = join(directory, 'operations');
  const seen = new Map<string, string>();
  function lines(): string[] {
    const files = existsSync(folder) ? readdirSync(folder).filter((name) => /^[^.].*\.yaml$/.test(name)) : [];
    const history = files.flatMap((name) => parse(readFileSync(join(folder, name), 'utf8')).status.history);
    for (const { time, stage, reason, message } of history)
      if (!seen.has(message)) seen.set(message, `${time.slice(11, 19)} ${stage}, ${reason}: ${message}`);
    return [...seen.values()];
  }
  const timer = setInterval(lines, EVERY_MS);
  return { lines, [Symbol.dispose]: () => clearInterval(timer) };
}
