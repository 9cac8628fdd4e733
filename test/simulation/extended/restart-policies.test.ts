import { expect, it } from 'vitest';
import { aCaCluster } from '../sample/ca-cluster.ts';
import { aCluster, exited } from '../sample/cli-cluster.ts';

const RUN = '--yes --follow --settle 1s';
const webOf = (world) => world.kubernetes.workloads.deployments.find(({ name }) => name === 'web');

/** A cluster on which a rotation that blocks, or waits for tokens, is interrupted after ten simulated minutes. */
async function aBoundedCluster() {
  const { run, world } = await aCaCluster(1, { workers: 1 });
  const until = world.clock.now() + 600_000;
  return { world, ichor: (line) => run(line, () => world.clock.now() > until) };
}

it('leaves an application that never calls the API under the policy needed, and does not list it', async () => {
  const { ichor, world } = await aBoundedCluster();
  const rotate = 'cluster rotate --only kubernetes,service-account --restart-policy needed';

  const plan = exited(await ichor(`${rotate} --dry-run --verbose`));
  expect(plan).toContain('2 to restart, 1 unaffected, 0 yours');
  expect(plan).toContain('default/Deployment/web: unaffected (it has no role');

  expect(exited(await ichor(`${rotate} ${RUN}`))).not.toMatch(/not restarted.*web|deployment\/web/);
  expect(webOf(world).restartedAt).toBeUndefined();
  expect(exited(await ichor('cluster status --check --expiry-days 0'))).not.toContain('web');
});

it('refuses to skip a workload that does not exist', async () => {
  const { ichor } = await aCluster(1);
  const { code, stderr } = await ichor(
    'cluster rotate --only kubernetes --skip-workload default/wbe --skip-workload default/web --yes',
  );

  expect(code).not.toBe(0);
  expect(stderr).toContain('cannot skip "default/wbe"');
});

it.each(['kubernetes', 'service-account'])('fails the check until skipped networking restarts (%s)', async (target) => {
  const { ichor, world } = await aBoundedCluster();
  exited(
    await ichor(`cluster rotate --only ${target} --restart-workloads --skip-workload kube-system/kube-proxy ${RUN}`),
  );
  expect(webOf(world).restartedAt).toBeDefined();

  expect(exited(await ichor('cluster status --check --expiry-days 0'), 'check-failed')).toContain(
    'kube-system/DaemonSet/kube-proxy: it has not restarted',
  );

  for (const pod of world.kubernetes.workloads.pods) pod.startedAt = world.clock.now();
  exited(await ichor('cluster status --check --expiry-days 0'), 'incomplete');
  await world.clock.run(world.clock.sleep(180_000));
  exited(await ichor('cluster status --check --expiry-days 0'));
});

it('finishes a leak response although an application cannot be restarted', async () => {
  const { ichor, world } = await aBoundedCluster();
  webOf(world).minAvailable = webOf(world).replicas;

  const output = exited(await ichor(`cluster rotate --only kubernetes,service-account --compromised ${RUN}`));

  expect(output).toContain('# default/Deployment/web (PodDisruptionBudget web');
  expect(webOf(world).restartedAt).toBeUndefined();
});
