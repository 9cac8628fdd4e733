import { expect, it } from 'vitest';
import { anOperation } from '../../../test/builders/rotation.ts';
import { leftToOwners, leftWorkloads } from './left.ts';

it.each([
  ['System', {}, false],
  ['Never', {}, false],
  ['Needed', {}, false],
  ['Rolling', { restartable: false }, false],
  ['Wait', { isSkipped: true }, false],
  ['Wait', {}, true],
  ['Rolling', { obstacle: 'its update strategy is OnDelete' }, true],
  ['System', { usesApi: undefined }, true],
  ['Never', { system: 'dns' }, true],
])('an unaffected workload is listed only if the rotation waits for it (%s, %j: %s)', (policy, facts, isListed) => {
  const web = { owner: 'shop/Deployment/web', pods: 1, restartable: true, usesApi: false, ...facts };

  expect(leftWorkloads({ restartWorkloads: policy }, [web]).owners).toEqual(isListed ? [web.owner] : []);
});

it.each([
  ['System', 'Accepting', {}, ['held', 'web']],
  ['Needed', 'Accepting', {}, ['held']],
  ['Rolling', 'Issuing', {}, ['held']],
  ['Wait', 'Accepting', {}, ['coredns', 'held', 'web']],
  ['Never', 'Accepting', {}, ['coredns', 'held', 'web']],
  ['Needed', 'Finalizing', {}, ['coredns', 'held', 'web']],
  ['Needed', 'Accepting', { phase: 'Paused', reason: 'RestartingWorkloads' }, ['coredns', 'held', 'web']],
])('leaves to the owner only what Ichor will not restart (%s in %s, %j)', (policy, stage, more, expected) => {
  const { spec, status, metadata } = anOperation({ stage });
  const operation = { metadata, spec: { ...spec, restartWorkloads: policy }, status: { ...status, ...more } };
  const stale = [{ owner: 'coredns', system: 'dns' }, { owner: 'held', heldBy: 'its budget' }, { owner: 'web' }];

  const { owners } = leftToOwners(
    operation,
    stale.map((each) => ({ pods: 1, restartable: true, ...each })),
  );

  expect(owners).toEqual(expected);
});
