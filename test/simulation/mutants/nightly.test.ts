import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { aFolder } from '../../builders/cli.ts';
import { KNOWN_LIMITS } from '../known-limits.ts';
import type { Patch } from '../patched.ts';
import { PLANT, SEARCH } from './hunt.ts';
import { MUTANTS } from './index.ts';
import { edit } from './mutant.ts';

const folder = aFolder();
afterAll(() => folder[Symbol.dispose]());
const scenarios = join(folder.path, 'scenarios.json');
const { scenario } = KNOWN_LIMITS['a worker boots during Issuing, and an abort needs it to boot again'];
writeFileSync(scenarios, JSON.stringify([scenario]));

const LOSES_COMMENTS = MUTANTS.find(({ name }) => name === 'an apply discards the comments in a config');

/** For each search, runs that meet a known limit, and a bug that they trigger. Choose other seeds if a draw changes. */
const SEARCHES = [
  {
    type: 'random',
    options: ['--scenarios', scenarios],
    bug: {
      name: 'an abort has no rollback',
      edits: [edit('internal/rotation/ca/abandon.ts', 'takeBack(context) ?? ', '')],
    },
  },
  { type: 'journeys', options: ['--type', 'journeys', '--seed', '263630003'], bug: LOSES_COMMENTS },
  {
    type: 'controller-journeys',
    options: ['--type', 'controller-journeys', '--seed', '263630091'],
    bug: LOSES_COMMENTS,
  },
  {
    type: 'applications',
    options: ['--type', 'applications', '--seed', '1081'],
    bug: {
      name: 'a program that is cut off raises no alarm',
      edits: [edit('internal/rotation/outcomes/outcome.ts', 'if (worst?.program.isCutOff)', 'if (false)')],
    },
  },
];

function search(options: readonly string[], bug?: Patch) {
  const args = [...(bug ? PLANT : []), ...SEARCH, '--runs', '1', '--seconds', 'Infinity', ...options];
  return spawnSync(process.execPath, args, { env: { ...process.env, MUTANT: JSON.stringify(bug) }, encoding: 'utf8' });
}

describe.each(SEARCHES)('the $type search', ({ options, bug }) => {
  it('passes when it meets a known limit, and names it', () => {
    const { status, stdout, stderr } = search(options);

    expect(stdout, stderr).toMatch(/^known limit, 1 × /m);
    expect(status).toBe(0);
  });

  it('fails on a planted bug in the same run', () => {
    const { status, stdout, stderr } = search(options, bug);

    expect(stdout, stderr).toContain(', 1 failed, ');
    expect(status).toBe(1);
  });
});
