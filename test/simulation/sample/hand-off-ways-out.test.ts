import { describe, expect, it } from 'vitest';
import { loseNode } from '../../../internal/simulator/topology.ts';
import { powerOff, powerOn } from '../../../internal/simulator/transitions.ts';
import { exited } from './cli-cluster.ts';
import { aManagedCluster } from './managed-cluster.ts';
import { aTroubledCluster } from './troubled-cluster.ts';

describe('in a cluster directory', () => {
  it.each([
    ['talos,kubernetes', 'talosconfig and kubeconfig'],
    ['talos', 'talosconfig'],
  ])('an abort of %s at the hand-off names the new %s before and afterwards', async (targets, files) => {
    const { ichor, ok, path } = await aTroubledCluster(1, 0);
    exited(await ichor(`cluster rotate --only ${targets} --yes --settle 1s`), 'handoff');

    const printed = await ok('operation abort --yes');

    const [before, after] = [
      printed.indexOf(`An abort invalidates the new ${files} from`),
      printed.indexOf('rolling back'),
    ];
    expect([before >= 0, before < after]).toEqual([true, true]);
    expect(printed.slice(after)).toContain(`The abort invalidated the new ${files} from`);
    expect(printed.slice(after)).toContain(`which are in ${path}`);
  });

  it('an abort before the hand-off does not mention credentials', async () => {
    const { stopIn, ok } = await aTroubledCluster(1, 1);
    await stopIn('Accepting', 'cluster rotate --only talos');

    expect(await ok('operation abort --yes')).not.toContain('credentials');
  });

  it('the status, the explanation and the credentials name a control plane that is lost at the hand-off', async () => {
    const { ichor, ok, world, sleep } = await aTroubledCluster(3, 0);
    exited(await ichor('cluster rotate --only talos --yes --settle 1s'), 'handoff');
    loseNode(world, world.find('cp2'));
    await sleep(60_000);

    expect(JSON.parse((await ichor('cluster status -o json')).stdout).next).toMatchObject({
      action: 'power-on',
      node: 'cp2',
    });
    expect(await ok('operation explain')).toMatch(/cp2 is unreachable[\s\S]*Power on cp2/);
    const credentials = await ichor('cluster credentials');
    expect(exited(credentials, 'unreachable')).toContain('waiting for cp2');
    expect(credentials.stderr).toContain('Power on cp2');
  });
});

it("a TalosOperation's advice warns of an abort, and names a node that goes down at the hand-off", async () => {
  const { world, management, operations, until, ichor } = await aManagedCluster(1);
  const spec = { type: 'rotation', rotation: { targets: ['talos'] } };
  await operations.create('rotate', { spec: { clusterRef: { name: management.store.name }, ...spec } });
  expect((await until('rotate', 'AwaitingCredentials')).advice).toContain('An abort invalidates the new talosconfig');

  powerOff(world, world.find('w1'), undefined);
  await management.wait(45_000);

  const { advice, phase } = await until('rotate', 'AwaitingCredentials');
  expect(phase).toBe('InProgress');
  expect(advice).toMatch(/w1 is unreachable[\s\S]*Power on w1/);
  expect(advice).not.toContain('annotate talosoperation');

  powerOn(world, world.find('w1'));
  await management.wait(90_000);

  expect((await until('rotate', 'AwaitingCredentials')).advice).toContain('annotate talosoperation');
  expect(exited(await ichor('operation abort --yes'))).toContain('The abort invalidated the new talosconfig');
});
