import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import config from '../../vitest.config.ts';
import { ROOT } from './sources.ts';

const read = (file: string) => readFileSync(join(ROOT, file), 'utf8');
const { scripts } = JSON.parse(read('package.json'));
const projects = config.test.projects.map(({ test }) => test);

/** The Vitest projects that a shell script runs, directly or through npm's test scripts, with repeats. */
function projectsOf(script: string): string[] {
  const found = script.replace(/^\s*#.*/gm, '').matchAll(/--project (\w+)|npm (?:run )?(test[:\w]*)/g);
  return [...found].flatMap(([, project, name]) => project ?? projectsOf(scripts[name])).sort();
}

function projectsOfJobs(workflow: string, ...names: string[]): string[] {
  const { jobs } = parse(read(`.github/workflows/${workflow}`));
  return projectsOf(names.flatMap((name) => jobs[name].steps.map(({ run }) => run ?? '')).join('\n'));
}

describe('the test tiers', () => {
  const withoutComponents = projectsOf('npm test && npm run test:full');
  const everyChange = [...withoutComponents, ...projectsOf('npm run test:real')].sort();

  it('put every test file in exactly one project', () => {
    const files = globSync('{api,cmd,internal,packaging,pkg,proto,test,ui}/**/*.test.{ts,tsx}', { cwd: ROOT });
    const placed = projects.flatMap(({ include, exclude = [] }) => globSync(include, { cwd: ROOT, exclude }));

    expect(placed.sort()).toEqual(files.sort());
  });

  it('put every project in exactly one npm script', () => {
    expect([...everyChange, ...projectsOf('npm run test:nightly')].sort()).toEqual(
      projects.map(({ name }) => name).sort(),
    );
  });

  it('each run once in CI, apart from the nightly one, and the smoke test again on a small host', () => {
    const expected = [...everyChange, 'smoke'].sort();

    expect(projectsOf(read('.ci/run'))).toEqual(expected);
    expect(projectsOfJobs('ci.yaml', 'test', 'real-components')).toEqual(expected);
  });

  it('each run once on a small host, if they need no real component', () => {
    expect(projectsOf(read('.ci/small-host'))).toEqual(withoutComponents);
    expect(projectsOfJobs('ci.yaml', 'macos')).toEqual(withoutComponents);
  });

  it('all pass before a release is published, apart from the nightly one', () => {
    const { jobs } = parse(read('.github/workflows/release.yaml'));

    expect(jobs.test.steps.at(-1)).toEqual({ run: expect.stringMatching(/ bash \.ci\/run$/) });
    expect(jobs.publish.needs).toContain('test');
    expect(jobs.publish.if).toBeUndefined();
  });

  it.each(['test/simulation/extended', 'test/e2e/own-leak-response.test.ts'])(
    'include the nightly %s before a release is published',
    (path) => {
      const { jobs } = parse(read('.github/workflows/release.yaml'));

      expect(globSync(path, { cwd: ROOT })).toHaveLength(1);
      expect(jobs.extended.steps).toContainEqual({ run: expect.stringContaining(`'vitest run ${path}'`) });
      expect(jobs.publish.needs).toContain('extended');
    },
  );
});
