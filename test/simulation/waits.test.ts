import { describe, expect, it } from 'vitest';
import { awaitedAfter } from '../../internal/rotation/awaited.ts';
import { createMint } from '../../internal/simulator/index.ts';
import { createFleetCluster, type FleetCluster } from './ports/index.ts';

/** Reconciles once, and returns the time, the nodes that were read, and what the engine chose to do next. */
async function look(cluster: FleetCluster) {
  for (const calls of cluster.reads.values()) calls.clear();
  const at = cluster.now();
  const reconciled = await cluster.step();
  const read = [...cluster.reads].filter(([, calls]) => calls.has('ServiceList')).map(([name]) => name);
  const configs = [...cluster.reads.values()].filter((calls) => calls.has('Get MachineConfigs')).length;
  return reconciled && { at, read, configs, decision: reconciled.decision, operation: reconciled.operation };
}

type Look = NonNullable<Awaited<ReturnType<typeof look>>>;

async function rotate(): Promise<Look[]> {
  const targets = ['talos', 'kubernetes', 'etcd'] as const;
  const cluster = createFleetCluster({ seed: 1, controlPlanes: 3, workers: 2, targets, mint: await createMint(2) });
  const looks: Look[] = [];
  for (let each = await look(cluster); each !== undefined; each = await look(cluster)) looks.push(each);
  return looks;
}

describe('a rotation', () => {
  it('reads all nodes every 30 s and before each action, and in between polls only the node being waited for', async () => {
    const looks = await rotate();
    const doing = looks.filter(({ decision }) => decision.kind === 'act');
    const alone = looks.filter(({ read }) => read.length === 1);

    expect(doing.length).toBeGreaterThan(40);
    expect(doing.filter(({ read }) => read.join() !== 'cp1,cp2,cp3,w1,w2')).toEqual([]);
    expect(doing.filter(({ configs }) => configs !== 5)).toEqual([]);
    // The waits together read fewer configs than the actions.
    expect(looks.reduce((sum, { configs }) => sum + configs, 0)).toBeLessThan(2 * 5 * doing.length);
    expect(alone.length).toBeGreaterThan(100);
    expect(alone.filter(({ read: [name = ''], decision }) => !decision.message.includes(name))).toEqual([]);
    for (const [index, { read }] of looks.entries()) {
      // If a reconcile reads only one node, it must be the node that the previous reconcile was waiting for.
      if (read.length === 1) expect(awaitedAfter(looks[index - 1].decision, looks[index - 1])?.machines).toEqual(read);
    }
    let whole = 0;
    for (const { at, read, decision } of looks) {
      // A rebooting node does not answer, so a read of several nodes counts as a read of all.
      if (read.length > 1) whole = at;
      else expect(at - whole).toBeLessThan(decision.reason === 'AwaitingCredentials' ? 90_000 : 30_000);
    }
  });
});
