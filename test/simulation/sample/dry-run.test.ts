import { expect, it } from 'vitest';
import { answer, storeConfiguration } from '../../../internal/simulator/index.ts';
import { signToken } from '../../../pkg/pki/index.ts';
import { aCaCluster } from './ca-cluster.ts';
import { exited } from './cli-cluster.ts';

/** A cluster whose application has a pod on every node, under a budget that allows no eviction. */
async function aStrictCluster(controlPlanes = 1) {
  const cluster = await aCaCluster(controlPlanes, { workers: 1 });
  const { deployments } = cluster.world.kubernetes.workloads;
  const web = deployments.find(({ name }) => name === 'web');
  Object.assign(web, { replicas: controlPlanes + 1, minAvailable: controlPlanes + 1 });
  await cluster.sleep(30_000);
  return cluster;
}

it('exits with 11 only if a budget would block this operation', async () => {
  const { run } = await aStrictCluster();
  const dryRun = (options: string) => run(`cluster rotate --dry-run -o json --only ${options}`);

  for (const options of ['etcd', 'kubernetes --restart-policy rolling'])
    expect(JSON.parse(exited(await dryRun(options), 'check-failed')).blocked.message).toMatch(
      /PodDisruptionBudget.*web/,
    );
  for (const options of [
    'talos',
    'etcd --skip-workload default/web',
    'etcd --drain never',
    'etcd,kubernetes --compromised',
    'kubernetes --restart-policy rolling --skip-workload default/web',
    'service-account --restart-policy rolling',
  ])
    expect(JSON.parse(exited(await dryRun(options))).blocked, options).toBeNull();
});

it('exits with 11 if nothing could compact etcd for a purge', async () => {
  const { run, world, sleep } = await aCaCluster(1, { closedPorts: [2379] });
  const line = 'cluster rotate --only etcd-encryption --purge-history --dry-run';
  exited(await run(line));
  const [node] = world.planes();
  const args = 'apiServer: {extraArgs: {etcd-compaction-interval: "0"}}';
  storeConfiguration(world, node, node.config.replace(/^cluster:\n( +)/m, `$&${args}\n$1`), { staged: false });
  await sleep(120_000);

  expect(exited(await run(line), 'check-failed')).toMatch(/would start, and then block.*until you compact etcd/s);
});

it('exits with 11 if a budget would block the reboot of a repair', async () => {
  const { run, world, sleep } = await aCaCluster(3, { workers: 1 });
  const [node] = world.planes();
  const old = node.config;
  exited(await run('cluster rotate --only etcd --yes --settle 1s'));
  storeConfiguration(world, node, old, { staged: false });
  const web = world.kubernetes.workloads.deployments.find(({ name }) => name === 'web');
  Object.assign(web, { replicas: 8, minAvailable: 8 });
  await sleep(30_000);

  expect(exited(await run('config apply --dry-run'), 'check-failed')).toMatch(/would start, and then block.*web/s);
  exited(await run('config apply --dry-run --skip-reboots'));
});

it('exits with 11 if a token Secret would keep the old service-account key', async () => {
  const { run, world } = await aCaCluster(1);
  const stringData = { token: signToken({}, world.bundle.serviceAccount).expose() };
  const body = { metadata: { name: 'ci' }, type: 'kubernetes.io/service-account-token', stringData };
  answer(world, world.planes()[0], { method: 'POST', path: '/api/v1/namespaces/default/secrets', query: {}, body });
  const line = 'cluster rotate --only service-account --dry-run';

  expect(exited(await run(line), 'check-failed')).toMatch(/would start, and then block.*default\/ci/s);
  exited(await run(`${line} --old-tokens invalidate`));
  exited(await run(`${line} --compromised`));
});
