import { mkdirSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, describe, it } from 'vitest';
import { describeReal } from '../../../support/real.ts';
import { checkOutRelease } from '../../../support/released-ichor.ts';
import { output } from '../../../support/run.ts';
import { aLab, CURRENT } from '../../compatibility/released-lab.ts';
import { aHome } from './home.ts';
import { STARTS, STEPS, type Step } from './table.ts';

/** Runs sequences of real git commands from every starting point, and judges only what becomes of the files. */
export function gitSequences(sequencesOf: (commands: Step[]) => Step[][]): void {
  describeReal('git neither stages nor deletes a key', { programs: ['git', 'tar', 'sops'] }, () => {
    let lab: Awaited<ReturnType<typeof aLab>>;
    const at = (name = '') => join(dirname(lab.directory), name);
    const ichor = (program: string, line: string) =>
      output(process.execPath, [program, ...line.split(' ')], { cwd: at() });

    beforeAll(async () => {
      lab = await aLab();
      const importing = 'cluster import --talosconfig lab/talosconfig --dir';
      await ichor(CURRENT, `${importing} rotated`);
      await ichor(CURRENT, 'cluster rotate --dir rotated --only talos-token --yes --settle 1s');
      await ichor(CURRENT, `${importing} imported`);
      for (const commit of ['0415cc5f', '9b27621d']) {
        await using release = await checkOutRelease(commit);
        await ichor(join(release.path, 'dist/ichor.js'), `${importing} ${commit}`);
      }
    });
    afterAll(() => lab?.[Symbol.asyncDispose]());

    async function replace(name: string, source: string): Promise<void> {
      rmSync(at(name), { recursive: true, force: true });
      await output('cp', ['-a', at(source), at(name)]);
    }

    for (const [start, commands] of STARTS) {
      describe(start.join(', '), () => {
        let home: ReturnType<typeof aHome>;
        beforeAll(async () => {
          rmSync(at('home'), { recursive: true, force: true });
          mkdirSync(at('home'));
          home = aHome({ home: at('home'), env: { ICHOR: CURRENT, LAB: lab.directory, SAVED: at() } });
          await home.follow(start.map((step) => STEPS[step]));
          await replace('start', 'home');
        });

        it.each(sequencesOf(commands).map((steps) => [steps.join(', '), steps] as const))('%s', async (_, steps) => {
          await replace('home', 'start');
          await home.follow(steps.map((step) => STEPS[step]));
          await home.judge();
        });
      });
    }
  });
}
