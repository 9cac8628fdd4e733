import { describe, expect, it } from 'vitest';
import { checkersFor } from '../harness/index.ts';
import { violationBy } from '../kill.ts';
import { rotation } from '../rotation-scenarios.ts';
import { plain } from '../scenarios.ts';
import { MUTANTS } from './index.ts';

describe('mutants', () => {
  it('cover each invariant that has a checker', () => {
    const checkers = [plain('3+1', ['etcd']), rotation('3+1')].flatMap(checkersFor);
    const labels = new Set(checkers.map((make) => make().property.split(' ')[0]));

    expect(MUTANTS.map(({ invariant }) => invariant)).toEqual(expect.arrayContaining([...labels]));
  });

  it.each(MUTANTS)('$invariant notices that $name', async (mutant) => {
    expect(await violationBy(mutant)).toContain(mutant.invariant);
  });
});
