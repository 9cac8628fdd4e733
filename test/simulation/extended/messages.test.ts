import { expect, it } from 'vitest';
import { BRISK, powerOff } from '../../../internal/simulator/index.ts';
import { openQuickStore } from '../journeys/quick-store.ts';
import { aCaCluster } from '../sample/ca-cluster.ts';
import { aCluster, exited } from '../sample/cli-cluster.ts';

const TROUBLE = /unreachable|ECONN|refused|fail|error|; expected|was lost|its (kubelet|kube-apiserver) (is|does)/i;

it('neither stores nor prints anything like an error in a healthy rotation of every secret', async () => {
  const stored = new Set<string>();
  const openStore: typeof openQuickStore = async (options) => {
    const store = await openQuickStore(options);
    const update = store.updateOperation.bind(store);
    store.updateOperation = (operation, change) => {
      const { status = operation.status } = change;
      for (const { message } of [status, ...status.conditions]) stored.add(message);
      return update(operation, change);
    };
    return store;
  };
  const { ichor } = await aCaCluster(3, { workers: 1 }, { openStore });

  const output = exited(await ichor('cluster rotate --all --restart-policy needed --yes --follow'));

  const steps = output.split('\n').filter((line) => /^\d\d:/.test(line));
  expect([...stored, ...steps].filter((text) => TROUBLE.test(text))).toEqual([]);
  for (const text of ['waiting for kube-apiserver on cp1', 'waiting for cp2 to boot']) {
    expect(stored).toContain(text);
    expect(output).toContain(text);
  }
});

it('prints no error while the only control plane takes four minutes to boot', async () => {
  const { ichor } = await aCaCluster(1, { timing: { ...BRISK, boot: [240_000, 240_000] } });

  const output = exited(await ichor('cluster rotate --all --restart-policy needed --yes --follow'));

  expect(output.split('\n').filter((line) => /^\d\d:/.test(line) && TROUBLE.test(line))).toEqual([]);
  expect(output).toContain('waiting for cp1 to boot');
  expect(output).not.toContain('list of nodes');
});

it('explains a node that went off while no process ran the rotation', async () => {
  const { run, world } = await aCaCluster(1, { workers: 1 });
  await run('cluster rotate --only talos --yes');
  exited(await run('cluster credentials --acknowledge'));
  powerOff(world, world.find('w1'));

  const { stdout } = await run('operation explain');

  expect(stdout).toContain('last error: w1');
  expect(stdout).not.toContain('normal step');
});

it.each([
  ['w1', 'Could not read w1. The other nodes have no drift.'],
  ['cp1', 'Could not read any node, so drift is unknown.'],
])('does not call a cluster free of drift while %s is off', async (node, line) => {
  const { world, ichor } = await aCluster(1, { workers: 1 });
  powerOff(world, world.find(node));

  expect((await ichor('config apply --dry-run')).stdout).toContain(line);
});

it('advises finishing a rotation whose hand-off is acknowledged, in its directory', async () => {
  const { run: ichor, path } = await aCaCluster(1);
  await ichor('cluster rotate --only talos --yes');
  exited(await ichor('cluster credentials --acknowledge'));

  const { stdout } = await ichor('cluster status');
  const { stderr } = await ichor(`cluster rotate --only etcd --yes --dir ${path}`);

  expect(stdout).toContain('Finish operation');
  expect(stdout).not.toMatch(/acknowledge\b/);
  expect(stderr).toContain(`run ichor cluster rotate --dir ${path} `);
});

it.each([
  ['just after the last step', 'ok', (operation) => operation.metadata.finalizers.length === 0],
  ['just before the last step', 'detached', () => true],
] as const)('does not lead to a second rotation if it is interrupted %s', async (_, exit, isDue) => {
  const stop = new AbortController();
  const openStore: typeof openQuickStore = async (options) => {
    const store = await openQuickStore(options);
    const update = store.updateOperation.bind(store);
    store.updateOperation = async (operation, change) => {
      const stored = await update(operation, change);
      if (stored.status.stage === 'Done' && isDue(stored)) stop.abort();
      return stored;
    };
    return store;
  };
  const { ichor } = await aCluster(1, {}, { openStore });
  const rotate = 'cluster rotate --only etcd-encryption --yes';

  const output = exited(await ichor(rotate, undefined, stop.signal), exit);
  if (output.includes('same command')) exited(await ichor(rotate));

  expect(stop.signal.aborted).toBe(true);
  expect(exited(await ichor('operation list')).match(/Completed/g)).toHaveLength(1);
});
