import { describe, expect, it } from 'vitest';
import { awaitsOutcomes, failingWorkloads, openWorkloads } from '../../../api/v1alpha1/index.ts';
import { anOperation } from '../../../test/builders/rotation.ts';
import { outcomeOf } from './outcome.ts';
import { outcomesOf } from './rows.ts';
import { leftUnverified, unverifiedText } from './unverified.ts';

const LEFT = { owner: 'shop/StatefulSet/db', action: 'Left' };
const RESTARTED = { owner: 'shop/Deployment/web', action: 'Restarted' };

it.each([
  [{ restartWorkloads: undefined }, [LEFT.owner]],
  [{ restartWorkloads: 'Rolling' }, [LEFT.owner]],
  [{ restartWorkloads: 'System' }, []],
  [{ restartWorkloads: 'Never' }, []],
  [{ restartWorkloads: undefined, skipWorkloads: ['shop/db'] }, []],
])('a rotation with %j marks %j as unverified', (spec, owners) => {
  const patch = leftUnverified(anOperation({ spec, status: { workloads: [LEFT, RESTARTED] } }));

  expect(patch?.workloads.filter(({ isUnverified }) => isUnverified).map(({ owner }) => owner) ?? []).toEqual(owners);
});

describe('a workload that has not called the API in the day since the rotation', () => {
  const pod = { name: 'shop/db-0', secret: 'ca', switch: { operationAt: 0, from: 0, until: 0 }, programs: [] };
  const marked = { ...LEFT, isUnverified: true };
  const judge = (record, state = {}) =>
    outcomeOf({ record, oldPods: [pod], ...state }, { now: 86_400_000, completedAt: 0, log: undefined });
  const done = (record) =>
    anOperation({ stage: 'Done', status: { workloads: [record], workloadCheck: { judged: 'Logs' } } });

  it('stays unverified, and the status names it and the ways out', () => {
    const text = unverifiedText(outcomesOf(done(judge(judge(marked)))));

    expect(text).toMatch(/shop\/db.* restarts or is seen .*skip-restart=for-[0-9a-f]{12} /);
  });

  it('gets a step that ends with the skip annotation, if Ichor cannot see that step', () => {
    const stepFor = (procedure: string) => outcomesOf(done(judge({ ...marked, procedure }))).items[0].command;

    expect(stepFor('vault')).toMatch(/^vault write .* && kubectl .*skip-restart=for-/);
    expect(stepFor('cloudnativepg')).toBe('kubectl cnpg restart db -n shop');
  });

  it('is reread, but holds up no canary', () => {
    const operation = done(judge(marked));

    expect(openWorkloads(operation)).toHaveLength(1);
    expect([failingWorkloads(operation), awaitsOutcomes(operation)]).toEqual([[], false]);
  });

  it('is not unverified if an earlier release completed the rotation', () => {
    expect(judge(LEFT)).toMatchObject({ outcome: 'Unknown' });
    expect(judge(LEFT).isUnverified).toBeUndefined();
  });

  it('is no longer unverified once it has restarted', () => {
    expect(judge(judge(marked), { oldPods: [] }).isUnverified).toBeUndefined();
  });

  it('is dismissed by a skip annotation, unless the rotation already saw that', () => {
    const annotated = { hasSkipAnnotation: true };

    expect(judge(judge(marked), annotated).isUnverified).toBeUndefined();
    expect(judge(judge(marked, annotated), annotated).isUnverified).toBe(true);
  });
});
