import { describe, expect, it } from 'vitest';
import { CA_TARGETS, type CaTarget } from '../../api/v1alpha1/index.ts';
import { createMint } from '../../internal/simulator/index.ts';
import { cordonNode, listNodes } from '../../pkg/kube/index.ts';
import { RepairWorld } from './harness/repair-world.ts';

const mint = await createMint(2);

describe('ichor config apply, after a pre-rotation config was applied to a node,', () => {
  it.each<[string, readonly CaTarget[], string[]]>([
    ['one control plane', CA_TARGETS, ['cp2']],
    ['a worker', ['talos', 'kubernetes'], ['w1']],
    ['every node', ['talos', 'kubernetes'], ['w1', 'cp1', 'cp2', 'cp3']],
  ])('restores the rotated config of %s without a reboot', async (_name, targets, nodes) => {
    const cluster = new RepairWorld(mint);
    await cluster.rotate(targets);
    const [configs, boots] = [cluster.configs(), cluster.boots()];
    await cluster.applyStale(nodes);

    expect(await cluster.repair()).toBeUndefined();

    expect(cluster.configs()).toEqual(configs);
    expect(cluster.boots()).toEqual(boots);
  });

  it.each([
    [['w1'], undefined],
    [['cp2', 'w1'], 'before'],
    [['cp1', 'cp2', 'cp3', 'w1'], 'after'],
  ] as const)(
    'restores the Talos CA and join secrets on nodes %j, even if Ichor is killed at each call (kill: %s)',
    async (nodes, kill) => {
      const cluster = new RepairWorld(mint);
      await cluster.rotate(['talos']);
      await cluster.replaceJoinSecrets();
      const [configs, boots] = [cluster.configs(), cluster.boots()];
      await cluster.applyStale(nodes);

      expect(await cluster.repair({ kill })).toBeUndefined();

      expect([cluster.configs(), cluster.boots()]).toEqual([configs, boots]);
      expect(cluster.bootstrapSecrets()).toEqual([false, true]);
    },
  );

  it('reboots a control plane whose etcd started with the retired CA, and keeps quorum', async () => {
    const cluster = new RepairWorld(mint);
    await cluster.rotate(['etcd']);
    await cluster.applyStale(['cp2'], { reboot: true });
    const boots = cluster.boots();

    expect(await cluster.repair()).toBeUndefined();

    expect(cluster.boots()).toEqual({ ...boots, cp2: (boots.cp2 ?? 0) + 1 });
    expect(cluster.fewestHealthyMembers()).toBe(2);
  });

  it('refuses to change any config if a quorum of etcd members is running on the old etcd CA', async () => {
    const cluster = new RepairWorld(mint);
    await cluster.rotate(['etcd']);
    await cluster.applyStale(['cp1', 'cp2'], { reboot: true });
    const configs = cluster.configs();

    expect(await cluster.repair()).toContain('etcd on cp1 has a working quorum on a revoked CA');
    expect(cluster.configs()).toEqual(configs);
  });

  it('sends nothing to a node on a retired Talos CA that the user has not agreed to trust', async () => {
    const cluster = new RepairWorld(mint);
    await cluster.rotate(['talos']);
    await cluster.applyStale(['cp2']);
    const configs = cluster.configs();

    expect(await cluster.repair({ trustRetired: false })).toContain('cp2');
    expect(cluster.configs()).toEqual(configs);
  });

  it('refuses to run if the bundle is outdated rather than the nodes', async () => {
    const cluster = new RepairWorld(mint);
    await cluster.rotate(['kubernetes']);
    cluster.store.document = mint.bundle();

    expect(await cluster.repair()).toContain("a rotation has replaced the bundle's own kubernetes");
  });
});

describe('ichor config apply after an abandoned rotation', () => {
  it('removes the abandoned new CA from a node that was off during the abort', async () => {
    const cluster = new RepairWorld(mint);
    const configs = cluster.configs();
    await cluster.abandon(['talos'], { off: 'w1' });
    expect(cluster.configs()).not.toEqual(configs);

    expect(await cluster.repair()).toBeUndefined();

    expect(cluster.configs()).toEqual(configs);
  });

  it.each([undefined, 'before', 'after'] as const)(
    'reboots each etcd member once and keeps quorum (Ichor killed at each call: %s)',
    async (kill) => {
      const cluster = new RepairWorld(mint);
      await cluster.abandon(['talos', 'etcd']);
      const { cp1 = 0, cp2 = 0, cp3 = 0, w1 } = cluster.boots();

      expect(await cluster.repair({ kill })).toBeUndefined();
      expect(await cluster.repair()).toBeUndefined();

      expect(cluster.boots()).toEqual({ cp1: cp1 + 1, cp2: cp2 + 1, cp3: cp3 + 1, w1 });
      expect(cluster.fewestHealthyMembers()).toBe(2);
    },
  );
});

const cordoned = async (cluster: RepairWorld) =>
  (await cluster.kube((client) => listNodes(client))).filter((node) => node.unschedulable).map(({ name }) => name);

describe('a repair operation', () => {
  it('calls the evacuation hook around a reboot, and does nothing while paused', async () => {
    const cluster = new RepairWorld(mint);
    await cluster.leaveRecord({ abandoned: [], rebootRequired: [await cluster.bootId('cp2')], sent: {} });
    const boots = cluster.boots();
    let pausedLooks = 0;

    const blocked = await cluster.repair({
      spec: { evacuationHook: '/bin/hook', paused: true },
      onDecision({ reason }, name) {
        if (reason !== 'PausedByUser' || ++pausedLooks < 3) return;
        expect([cluster.hookCalls, cluster.boots()]).toEqual([[], boots]);
        cluster.store.edit(name, (operation) => ({ ...operation, spec: { ...operation.spec, paused: false } }));
      },
    });

    expect([blocked, pausedLooks]).toEqual([undefined, 3]);
    expect(cluster.hookCalls).toEqual(['evacuate cp2', 'readmit cp2']);
  });

  it('uncordons the node on an abort, and leaves the reboot to the next repair', async () => {
    const cluster = new RepairWorld(mint);
    await cluster.leaveRecord({ abandoned: [], rebootRequired: [await cluster.bootId('cp2')], sent: {} });
    const boots = cluster.boots();

    await cluster.repair({
      onDecision({ reason }, name) {
        if (reason !== 'CordoningControlPlane') return;
        const deletionTimestamp = new Date(0).toISOString();
        cluster.store.edit(name, (each) => ({ ...each, metadata: { ...each.metadata, deletionTimestamp } }));
      },
    });
    expect([await cordoned(cluster), cluster.boots(), cluster.store.operations.size]).toEqual([[], boots, 0]);

    expect(await cluster.repair()).toBeUndefined();
    expect(cluster.boots()).toEqual({ ...boots, cp2: (boots.cp2 ?? 0) + 1 });
  });
});

describe('an unfinished repair that an older Ichor release (049db94) recorded in config-apply.yaml', () => {
  it.each([
    ['before the reboot', {}, false, 1],
    ['after requesting the reboot', { sentAt: 1 }, false, 1],
    ['before the reboot, resumed with --skip-reboots', {}, true, 0],
  ])('is resumed and completed if it had stopped %s', async (_name, sent, skipReboots, reboots) => {
    const cluster = new RepairWorld(mint);
    const [boots, bootId] = [cluster.boots(), await cluster.bootId('cp2')];
    await cluster.kube((client) => cordonNode(client, { node: 'cp2', owner: 'config-apply' }));
    const reboot = { node: 'cp2', bootId, since: 1, ...sent };
    await cluster.leaveRecord({ abandoned: [], rebootRequired: [bootId], sent: {}, reboot });
    expect(await cordoned(cluster)).toEqual(['cp2']);

    expect(await cluster.repair({ spec: { repair: { skipReboots } } })).toBeUndefined();

    expect(cluster.boots()).toEqual({ ...boots, cp2: (boots.cp2 ?? 0) + reboots });
    expect(await cordoned(cluster)).toEqual([]);
  });

  it('is completed if it had stopped after an apply to a node whose etcd started with the retired CA', async () => {
    const cluster = new RepairWorld(mint);
    await cluster.rotate(['etcd']);
    await cluster.applyStale(['cp2'], { reboot: true, thenRestore: true });
    const [boots, reasons] = [cluster.boots(), [] as string[]];
    const sent = { [await cluster.bootId('cp2')]: { at: 1, targets: ['etcd'], apiServers: [], mayNeedReboot: true } };
    await cluster.leaveRecord({ abandoned: [], rebootRequired: [], sent });

    expect(await cluster.repair({ onDecision: ({ reason }) => reasons.push(reason) })).toBeUndefined();

    expect(reasons[0]).toBe('NotQuiescent');
    expect(cluster.boots()).toEqual({ ...boots, cp2: (boots.cp2 ?? 0) + 1 });
    expect(cluster.fewestHealthyMembers()).toBe(2);
  });
});
