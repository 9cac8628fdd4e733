import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import config from '../../vitest.config.ts';
import { ROOT } from '../architecture/sources.ts';
import { MATRIX_PARTS } from '../e2e/matrix-parts.ts';
import { jobsWith } from './jobs.ts';

const read = (file: string) => readFileSync(join(ROOT, file), 'utf8');

describe('the nightly jobs', () => {
  const jobs = jobsWith({ seed: '1', seconds: 1 });
  const names = [...jobs.values()].flat().map(({ name }) => name);

  it('run every file of `npm run test:nightly`, and no step twice', () => {
    const script = JSON.parse(read('package.json')).scripts['test:nightly'];
    const files = config.test.projects
      .filter(({ test }) => script.split(' ').includes(test.name))
      .flatMap(({ test }) => globSync(test.include, { cwd: ROOT, exclude: test.exclude ?? [] }));

    expect(files.length).toBeGreaterThan(100);
    expect(names.map((name) => name.split(':')[0])).toEqual(expect.arrayContaining(files));
    expect(new Set(names).size).toBe(names.length);
  });

  it("give each of the VM's files more time than it gives its own set-up and tests", () => {
    for (const { name, limitMs } of jobs.get('vm')) {
      const own = read(name).match(/(?<=^ {2}\}, )[\d_]+/gm);

      expect(limitMs, name).toBeGreaterThan(own.reduce((sum, ms) => sum + Number(ms.replaceAll('_', '')), 0));
    }
  });

  it('give the typical cluster more time than it gives its own set-up', () => {
    const { name, limitMs } = [...jobs.values()].flat().find((step) => step.name.includes('typical-cluster'));
    const [setUp] = read(name).match(/(?<=^ {4}\}, )[\d_]+/m);

    expect(limitMs).toBeGreaterThan(Number(setUp.replaceAll('_', '')));
  });

  it('are all in the workflow', () => {
    const scheduled = Object.values(parse(read('.github/workflows/nightly.yaml')).jobs).flatMap(
      ({ strategy, steps }) => strategy?.matrix.job ?? steps.at(-1).run.split(' ').at(-1),
    );

    expect(scheduled.sort()).toEqual([...jobs.keys()].sort());
  });

  it('rotate four CAs and their six pairs on four clusters, and the word "single" selects the former', () => {
    const rotations = (parts) =>
      parts.flatMap(({ shape, controlPlanes, combinations }) =>
        combinations.map((each) => `${shape}${controlPlanes}${each}`),
      );
    const single = MATRIX_PARTS.filter(({ name }) => name.includes('single'));

    expect(new Set(rotations(MATRIX_PARTS)).size).toBe(40);
    expect(rotations(single)).toEqual(rotations(MATRIX_PARTS).filter((each) => !each.includes(',')));
    expect(jobs.get('matrix').filter(({ name }) => name.includes('single'))).toHaveLength(4);
  });
});
