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
  it('shows no new token to a control plane that has moved, not even in a probe', async () => {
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

describe('after a rotation after a leak', () => {
  it('repairs the other nodes, and a worker that was left out only once it is approved', async () => {
    const { world, ichor, sleep, path } = await aCluster(1, { workers: 2 });
    const [w1, w2] = [world.find('w1'), world.find('w2')];
    const [old1, old2] = [w1.config, w2.config];
    exited(await ichor(`${AFTER_LEAK} --exclude-node w2`));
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

  it('asks for approval of a later node only if it lacks a current secret', async () => {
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
