import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { aLab, bindWebRole, CURRENT } from './released-lab.ts';
import { lostFields, missingFrom } from './same-answers.ts';

/** Reads and rotates a directory in which a release has completed a rotation. */
export function finishedDirectory(released: () => string): void {
  it.concurrent('keeps exit codes, JSON fields and metrics on a directory that an older release rotated', async () => {
    await using lab = await aLab();
    await bindWebRole(lab);
    const rotate = 'cluster rotate-ca --ca talos --yes --follow --settle 1s --metrics-file ../metrics.prom';
    const metrics = () => readFileSync(join(lab.directory, '../metrics.prom'), 'utf8').match(/^# TYPE .*/gm) ?? [];
    const first = await lab.ask(released(), rotate);
    const firstMetrics = metrics();
    expect(first.code, first.stderr).toBe(0);

    const commands = Object.entries({
      'cluster status': 0,
      'cluster rotate-ca --all --dry-run': 0,
      'operation list': 0,
      'operation get': 0,
      'operation explain': 0,
      'cluster rotate-ca --ca nothing': 2,
      'cluster rotate-ca': 3,
      'operation pause': 4,
      'cluster status --dir missing': 6,
      'operation get missing': 9,
    });
    // The release goes first, because it need not read what the current program stores.
    const answers = new Map();
    for (const [line] of commands) answers.set(line, await lab.ask(released(), line));
    for (const [line, code] of commands) {
      const before = answers.get(line);
      const now = await lab.ask(CURRENT, line);
      expect([before.code, now.code], `${line}: ${now.stderr}`).toEqual([code, code]);
      expect(lostFields(line, now.json, before.json), line).toEqual([]);
    }
    expect((await lab.ask(CURRENT, 'operation get')).json).toMatchObject(first.json.operation);

    const second = await lab.ask(CURRENT, rotate);
    expect(second.code, second.stderr).toBe(0);
    expect(lostFields(rotate, second.json, first.json)).toEqual([]);
    expect(firstMetrics).not.toEqual([]);
    expect(missingFrom(metrics(), firstMetrics)).toEqual([]);
  }, 900_000);
}
