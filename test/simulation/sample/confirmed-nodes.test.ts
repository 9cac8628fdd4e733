import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { JOIN_TARGETS } from '../../../api/v1alpha1/index.ts';
import { storeConfiguration } from '../../../internal/simulator/index.ts';
import { addNode, moveNode } from '../../../internal/simulator/topology.ts';
import { confirmedOnly } from '../harness/outcomes/confirmed-only.ts';
import { run } from '../harness/run.ts';
import { rotation } from '../rotation-scenarios.ts';
import { aCluster, exited, mint } from './cli-cluster.ts';

const AFTER_LEAK = `cluster rotate --only ${JOIN_TARGETS.join()} --compromised --yes`;

describe('a rotation after a leak', () => {
  it('sends no new token to a control plane whose address has changed, not even in a probe', async () => {
    const scenario = rotation('1+0', ['talos', ...JOIN_TARGETS], { compromised: true });
    const moveAtHandoff = () => {
      let isMoved = false;
      return {
        property: 'the control plane moves',
        check({ world, operation }) {
          if (isMoved || operation?.status.stage !== 'AwaitingCredentials') return;
          isMoved = true;
          moveNode(world, world.planes()[0], { address: '10.5.0.99' });
        },
      };
    };

    const result = await run(scenario, {
      mint,
      checkers: [moveAtHandoff, confirmedOnly],
      safetyMs: 0,
      livenessMs: 600_000,
    });

    expect(result.violations).toEqual([]);
    expect(result.operation?.status.reason).toBe('NodeNotApproved');
  });
});

describe('a node that is excluded during a rotation after a leak', () => {
  async function started(controlPlanes) {
    const cluster = await aCluster(controlPlanes, { workers: 2 });
    await cluster.interrupted(AFTER_LEAK, () => true);
    return { ...cluster, old: cluster.world.find('w2').config };
  }

  it.each([[['w2']], [['w2', 'w1']]])('keeps its old config (excluded in turn: %j)', async (exclusions) => {
    const { world, ichor, old } = await started(1);
    for (const name of exclusions) exited(await ichor(`operation resume --exclude-node ${name}`));
    const approved = JSON.parse(exited(await ichor('operation get -o json')));
    expect(JSON.stringify(approved)).not.toContain('"name":"w2"');
    exited(await ichor('operation resume --exclude-node w2'));

    await ichor('cluster rotate --approve-node w1 --yes');

    expect(world.find('w1').config).not.toBe(old);
    expect(world.find('w2').config).toBe(old);
  });

  it('gets the new secrets once it is approved again', async () => {
    const { world, ichor } = await started(1);
    exited(await ichor('operation resume --exclude-node w2'));

    exited(await ichor('cluster rotate --approve-node w2 --yes'));

    expect(world.find('w2').join.secrets).toEqual(world.find('w1').join.secrets);
  });

  it.each(['operation resume', 'cluster rotate --yes'])(
    'must be a worker: %s refuses to exclude a control plane',
    async (command) => {
      const { ichor } = await started(1);

      const run = await ichor(`${command} --exclude-node cp1`);

      exited(run, 'refused');
      expect(run.stderr).toContain('cp1 is a control plane');
    },
  );
});

describe('once a rotation after a leak has finished', () => {
  it("ichor config apply needs approval for a worker with a revoked secret, even if Ichor's records are lost", async () => {
    const { world, ichor, path } = await aCluster(1, { workers: 2 });
    const old = world.find('w2').config;
    await ichor(`${AFTER_LEAK} --exclude-node w2`);
    for (const folder of ['operations', 'documents']) rmSync(join(path, folder), { recursive: true });

    exited(await ichor('config apply --yes'), 'refused');
    expect(world.find('w2').config).toBe(old);

    exited(await ichor('config apply --yes --approve-node w2'));
    expect(world.find('w2').join.secrets).toEqual(world.find('w1').join.secrets);
  });

  it('ichor config apply repairs the other nodes, but repairs an excluded worker only after approval', async () => {
    const { world, ichor, sleep, path } = await aCluster(1, { workers: 2 });
    const [w1, w2] = [world.find('w1'), world.find('w2')];
    const [old1, old2] = [w1.config, w2.config];
    expect(exited(await ichor(`${AFTER_LEAK} --exclude-node w2`))).toMatch(
      /bring such a node back: [^.]*config apply --approve-node w2/,
    );
    const current = w1.config;
    rmSync(join(path, 'operations'), { recursive: true });

    expect(exited(await ichor('cluster status'))).toContain('config apply --approve-node w2');
    const refused = await ichor('config apply --yes');
    exited(refused, 'refused');
    expect(refused.stderr).toContain('--approve-node w2');
    const later = await ichor('cluster rotate --only kubernetes --yes');
    exited(later, 'refused');
    expect(later.stderr).toContain('--approve-node');

    storeConfiguration(world, w1, old1, { staged: false });
    await sleep(60_000);
    expect(exited(await ichor('config apply --yes'), 'check-failed')).toContain('Every node but w2');
    expect([w1.config, w2.config]).toEqual([current, old2]);

    exited(await ichor('config apply --yes --approve-node w2'));
    expect(w2.join.secrets).toEqual(w1.join.secrets);
  });

  it('a node that joined after the rotation needs approval only if it lacks a current secret', async () => {
    const { world, ichor, sleep } = await aCluster(1, { workers: 1 });
    const old = world.find('w1').config;
    exited(await ichor(AFTER_LEAK));
    const added = addNode(world, { name: 'w9', role: 'worker', config: world.find('w1').config });
    await sleep(120_000);
    exited(await ichor('cluster rotate --only talos-token --yes'));

    storeConfiguration(world, added, old, { staged: false });
    await sleep(60_000);

    exited(await ichor('config apply --yes'), 'refused');
    expect(added.config).toBe(old);
  });
});
