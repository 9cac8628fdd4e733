import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { aLab, CURRENT } from './released-lab.ts';

/** Tests the spare copy of unexported keys that a release has kept. */
export function spareCopy(released: () => string): void {
  it.concurrent('restores the keys from the spare copy of an older release', async () => {
    await using lab = await aLab();
    const path = join(lab.directory, 'secrets.yaml');
    async function ok(program: string, line: string) {
      const { code, stderr, json } = await lab.ask(program, line);
      expect(code, `${line}: ${stderr}`).toBe(0);
      return json;
    }

    const old = readFileSync(path, 'utf8');
    await ok(released(), 'cluster rotate --only talos-token --yes --settle 1s');
    const rotated = readFileSync(path, 'utf8');
    expect(rotated).not.toBe(old);
    writeFileSync(path, old);

    expect((await ok(CURRENT, 'cluster credentials')).restoredFrom).toMatch(/unexported\.\w+\.yaml$/);

    expect(readFileSync(path, 'utf8')).toBe(rotated);
    expect(await ok(CURRENT, 'cluster status --check')).toHaveProperty('unexported');
    const exported = await ok(CURRENT, 'cluster bundle-export');
    const status = await ok(CURRENT, 'cluster status --check');
    expect(status).not.toHaveProperty('unexported');
    expect(status.lastExport).toBe(exported.path);
  }, 900_000);
}
