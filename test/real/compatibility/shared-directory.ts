import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { aLab, CURRENT } from './released-lab.ts';

/** Takes turns with a release that knows nothing of the copy of unexported keys. */
export function sharedDirectory(released: () => string): void {
  it.concurrent('keeps the keys that an older release rotated beside an unexported copy', async () => {
    await using lab = await aLab();
    const path = join(lab.directory, 'secrets.yaml');
    async function ok(program: string, line: string) {
      const { code, stderr, json } = await lab.ask(program, line);
      expect(code, `${line}: ${stderr}`).toBe(0);
      return json;
    }
    const first = readFileSync(path, 'utf8');
    for (const program of [CURRENT, released()])
      await ok(program, 'cluster rotate --only talos-token --yes --settle 1s');
    const last = readFileSync(path, 'utf8');

    writeFileSync(path, first);
    expect((await ok(CURRENT, 'cluster credentials')).restoredFrom).toBeUndefined();
    writeFileSync(path, last);
    await ok(CURRENT, 'config apply');
    writeFileSync(path, first);
    await ok(CURRENT, 'cluster credentials');

    expect(readFileSync(path, 'utf8')).toBe(last);
    await ok(CURRENT, 'cluster bundle-export');
    await ok(released(), 'cluster status --check');
  }, 900_000);
}
