import { expect, it } from 'vitest';
import { BRISK, createMint, createWorld } from './index.ts';
import { NODES } from './kube/nodes.ts';
import { PODS } from './kube/pods.ts';
import { addNode, addVirtualNode, loseNode, moveNode, replaceNode } from './topology.ts';
import { beginReboot } from './transitions.ts';

const mint = await createMint(1);

function aWorld() {
  const world = createWorld({ seed: 1, controlPlanes: 3, workers: 1, mint, timing: BRISK });
  return {
    world,
    pass: (ms = 90_000) => world.clock.run(world.clock.sleep(ms)),
    nodes: () => NODES.list(world).map(({ metadata, status }) => `${metadata.name} ${status.conditions.at(-1).status}`),
    members: () => world.etcd.members.map(({ name }) => name).sort(),
    podsOn: (name) => world.kubernetes.workloads.pods.filter(({ node, leaving }) => node === name && !leaving),
  };
}

it('a lost control plane keeps its Node and etcd member, and its replacement joins etcd only after that member is removed', async () => {
  const { world, pass, nodes, members } = aWorld();
  const cp3 = world.find('cp3');
  loseNode(world, cp3);
  replaceNode(world, cp3, { name: 'cp4', config: cp3.born });
  await pass();

  expect(nodes()).toContain('cp3 Unknown');
  expect(members()).toEqual(['cp1', 'cp2', 'cp3']);
  expect(loseNode(world, world.find('cp2'))).toBe(false);

  world.etcd.remove(world.etcd.members[2].id);
  await pass();

  expect(members()).toEqual(['cp1', 'cp2', 'cp4']);
});

it('a simulated machine leaves a stale Node behind after a hostname change, but not after an address change', async () => {
  const { world, pass, nodes } = aWorld();
  moveNode(world, world.find('cp1'), { name: 'cp9' });
  moveNode(world, world.find('w1'), { address: '10.5.9.9' });
  await pass();

  expect(nodes()).toEqual(['cp2 True', 'cp3 True', 'cp9 True', 'w1 True', 'cp1 Unknown']);
  expect(world.etcd.isHealthy(world.find('cp9'))).toBe(true);
  expect(world.at('10.5.9.9').name).toBe('w1');
});

it('a new Node gets a DaemonSet pod, and a Node that stays unreachable loses all pods except its DaemonSet pod', async () => {
  const { world, pass, podsOn } = aWorld();
  const w1 = world.find('w1');
  addNode(world, { name: 'w2', role: 'worker', config: w1.born });
  addVirtualNode(world, 'virtual');
  loseNode(world, world.find('cp1'));
  await pass(400_000);

  expect(podsOn('w2').map(({ app }) => app)).toContain('kube-proxy');
  expect(podsOn('cp1').map(({ app }) => app)).toEqual(['kube-proxy']);

  NODES.remove(world, { object: NODES.find(world, 'cp1') });
  await pass();

  expect(podsOn('cp1')).toEqual([]);
  expect(world.find('cp1')).toBeUndefined();
});

it("a reboot ends every pod of its node, and a Deployment's pod stays beside its replacement", async () => {
  const { world, pass, podsOn } = aWorld();
  const before = podsOn('cp1');
  beginReboot(world, world.find('cp1'));
  await pass();
  const phases = new Map(PODS.list(world).map(({ metadata, status }) => [metadata.uid, status.phase]));

  expect(new Set(before.map(({ owner, uid }) => `${owner} ${phases.get(uid)}`))).toEqual(
    new Set(['Deployment Succeeded', 'DaemonSet undefined']),
  );
  expect(podsOn('cp1').map(({ app }) => app)).toContain('kube-proxy');
  for (const each of world.kubernetes.workloads.deployments)
    expect(world.kubernetes.workloads.healthy(world, each)).toBe(each.replicas);
});
