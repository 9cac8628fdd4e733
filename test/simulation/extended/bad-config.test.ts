import { describe, expect, it } from 'vitest';
import { TARGETS } from '../../../api/v1alpha1/index.ts';
import { breakOnChange } from '../../../internal/simulator/bad-config.ts';
import { stopEtcd } from '../../../internal/simulator/disturbances.ts';
import { storeConfiguration } from '../../../internal/simulator/index.ts';
import { brokenBy } from '../bad-config-scenarios.ts';
import { checkersFor, run } from '../harness/index.ts';
import { reportOf, travel } from '../journeys/travel.ts';
import { aCaCluster } from '../sample/ca-cluster.ts';
import { CHECK, exited, mint } from '../sample/cli-cluster.ts';
import { failuresOf } from '../verdict.ts';

const traceOf = ({ world }) => world.lines.map(({ what }) => what).join('\n');

describe('an abort repairs the node that the config broke', () => {
  it.each([
    ['1+0', 'etcd-client', 'cp1', 'cas', TARGETS],
    ['3+0', 'etcd', 'cp2', 'cas', TARGETS],
    ['3+0', 'kube-apiserver', 'cp2', 'cas', ['kubernetes', 'talos-token']],
    ['3+0', 'etcd-client', 'cp2', 'keys', ['service-account']],
    ['5+0', 'etcd-client', 'cp3', 'cas', ['etcd']],
    ['1+2', 'kubelet', 'w1', 'cas', TARGETS],
    ['1+1', 'kubelet', 'w1', 'issuer', ['talos']],
  ] as const)('on %s, with the %s of %s stopped by its %s', async (topology, stops, machine, by, targets) => {
    const scenario = brokenBy(topology, targets, { machine, stops, by }, 240_000);

    const result = await run(scenario, { mint, checkers: checkersFor(scenario) });

    expect(failuresOf(scenario, result)).toEqual([]);
    expect(traceOf(result)).toContain(`${machine} ${stops} is stopped by its config`);
    expect([result.end, result.world.find(machine).stoppedByConfig]).toEqual(['gone', undefined]);
  });

  it('and changes no other node until the user has rebooted it, if it needs that', async () => {
    const fault = { machine: 'cp3', stops: 'etcd', by: 'cas', needsReboot: true } as const;
    const scenario = brokenBy('3+0', ['etcd'], fault, 60_000);

    const result = await run(scenario, { mint, checkers: checkersFor(scenario) });

    expect(failuresOf(scenario, result)).toEqual([]);
    expect(traceOf(result).match(/(?<="revert-config","machine":")cp\d|operator: .*/g)).toEqual([
      'cp3',
      'operator: reboot cp3',
      'cp1',
      'cp2',
    ]);
  });

  it('with the controller', async () => {
    const journey = {
      seed: 1,
      store: 'controller',
      cluster: { controlPlanes: 1, workers: 0, version: '1.14.1', shape: 'typed' },
      steps: [
        { do: 'bad-config', node: 'cp1', stops: 'etcd-client', by: 'cas' },
        { do: 'rotate', only: ['etcd'], stop: { applies: 1, laterMs: 10_000 } },
        { do: 'abort' },
      ],
    } as const;

    const outcome = await travel(journey);

    expect(outcome.violation, reportOf(journey, outcome)).toBeUndefined();
    expect(outcome.ending).toContain('etcd=first');
  });
});

/** A cluster whose rotation was interrupted `laterMs` after its config had stopped a service of cp1. */
async function broken(controlPlanes, target, stops, laterMs) {
  const cluster = await aCaCluster(controlPlanes);
  const { world, sleep } = cluster;
  const machine = world.find('cp1');
  breakOnChange(world, machine, { stops, by: 'cas' });
  await cluster.run(`cluster rotate --only ${target} --yes --settle 1s`, () => machine.stoppedByConfig !== undefined);
  await sleep(laterMs);
  const abortFor = (ms) => {
    const end = world.clock.now() + ms;
    return cluster.run('operation abort --yes', () => world.clock.now() > end);
  };
  return { ...cluster, machine, abortFor, status: async () => (await cluster.ichor('cluster status')).stdout };
}

describe('the status of an unfinished rotation', () => {
  it('reports a broken etcd member, and advises the abort once that has begun', async () => {
    const { world, status, abortFor, ichor } = await broken(3, 'etcd', 'etcd-client', 1_000);
    expect(await status()).toMatch(/etcd on cp1 is running but not healthy[\s\S]*The cluster is not healthy/);

    stopEtcd(world, world.find('cp2'));
    await abortFor(10_000);

    expect(world.find('cp1').stoppedByConfig).toBe('etcd-client');
    for (const text of [await status(), (await ichor('operation explain')).stdout]) {
      expect(text).toContain('ichor operation abort');
      expect(text).not.toMatch(/Finish operation|ichor cluster rotate/);
    }
  });

  it('reports an API server only once its restart is overdue', async () => {
    const { status, sleep } = await broken(3, 'kubernetes', 'kube-apiserver', 20_000);
    expect(await status()).toContain('The cluster is healthy, except');

    await sleep(180_000);

    expect(await status()).not.toContain('is healthy');
  });
});

describe('an abort on a single node that has lost its API server', () => {
  it('names the field to restore, and finishes afterwards', async () => {
    const { world, machine, abortFor, ichor, sleep } = await broken(1, 'etcd', 'kube-apiserver', 200_000);

    await abortFor(330_000);
    const { remedies } = JSON.parse((await ichor('operation explain -o json')).stdout);
    expect(remedies[0].description).toMatch(/talosctl -n \S+ edit machineconfig.*cluster\.etcd\.ca.*finish the abort/);
    expect(remedies[0].args.slice(0, 2)).toEqual(['operation', 'abort']);

    storeConfiguration(world, machine, machine.born, { staged: false });
    await sleep(60_000);

    expect(exited(await abortFor(600_000))).toContain('was aborted');
    expect(JSON.parse((await ichor(CHECK)).stdout).findings).toMatchObject([{ kind: 'RebootRequired' }]);
  });
});
