import { expect, it } from 'vitest';
import { CLOCKS_APART_MS } from '../../../internal/rotation/gates/clocks-agree.ts';
import { endOf } from '../../../internal/rotation/outcomes/switches.ts';
import { aCluster, exited } from './cli-cluster.ts';

const SLEEP_MS = 600_000;

it('dates the end of a rotation and its last check by the wall clock after the host has slept', async () => {
  const { world, ichor } = await aCluster(1);
  const wokeAt = world.clock.now() + SLEEP_MS;
  world.clock.schedule(5_000, () => world.clock.jump(SLEEP_MS));

  exited(await ichor('cluster rotate --only etcd-encryption --yes --settle 1s'));
  const { report } = JSON.parse(exited(await ichor('operation report')));
  const operation = JSON.parse(exited(await ichor(`operation get ${report.operation} -o json`)));

  expect(Date.parse(operation.status.history.at(-1).time)).toBeLessThan(wokeAt);
  expect(Date.parse(report.completedAt)).toBeGreaterThan(wokeAt);
  expect(Date.parse(report.checks.at(-1).time)).toBeGreaterThan(wokeAt);
  expect(operation.status.completedAt).toBe(report.completedAt);
  expect(endOf(operation)).toBe(Date.parse(report.completedAt) + CLOCKS_APART_MS);
});
