import { describe, expect, it } from 'vitest';
import { TARGETS } from '../../../api/v1alpha1/index.ts';
import { stopEtcd } from '../../../internal/simulator/index.ts';
import { powerOff } from '../../../internal/simulator/transitions.ts';
import { exited } from '../sample/cli-cluster.ts';
import { aManagedCluster } from '../sample/managed-cluster.ts';
import { aTroubledCluster } from '../sample/troubled-cluster.ts';

const REBOOTS =
  /^etcd has lost quorum\. If etcd stays stopped on cp2, cp3, .*talosctl reboot --nodes 10.5.0.2,10.5.0.3\./;

describe('an abort at the hand-off while etcd is down', () => {
  it('names the quorum at once under the controller, and advises the reboots before any edit', async () => {
    const { world, management, operations, rotate, until, call } = await aManagedCluster(0, 3);
    const page = async () => (await call('getOperation', { name: 'cas' })).operation;
    await rotate('cas', { targets: TARGETS });
    await until('cas', 'AwaitingCredentials');
    for (const name of ['cp2', 'cp3']) stopEtcd(world, world.find(name));
    await management.wait(60_000);
    expect((await page()).remedies[0].description).toMatch(REBOOTS);

    await operations.delete('cas');
    await management.wait(90_000);
    const waiting = await page();
    expect(waiting.message).toMatch(/^waiting for etcd to regain its quorum/);
    expect(waiting.advice).toMatch(REBOOTS);

    await management.wait(240_000);
    const { state, aborting, remedies } = await page();
    expect(aborting).toBe(true);
    expect((await call('getCluster', {})).cluster.findings[0].message).toMatch(
      /^the abort of operation cas is blocked/,
    );
    expect([state, remedies[0].description]).toEqual(['Blocked', expect.stringMatching(REBOOTS)]);
    expect(remedies.at(-1).description).toContain('edit machineconfig');
  });

  it.each([
    ['two of three members are stopped', 3, ['cp2', 'cp3'], stopEtcd, REBOOTS],
    ['the only member is stopped', 1, ['cp1'], stopEtcd, /^If etcd stays stopped on cp1, .*talosctl reboot/],
    ['two of three nodes are off', 3, ['cp2', 'cp3'], powerOff, /^etcd has lost quorum\. Power on cp2, cp3/],
  ])('gives the cure in a process that has never listed the nodes, if %s', async (_, planes, names, fault, cure) => {
    const { world, ichor, stopIn, until, sleep } = await aTroubledCluster(planes, 0);
    await stopIn('AwaitingCredentials', 'cluster rotate --only talos,kubernetes');
    for (const name of names) fault(world, world.find(name), undefined);
    await sleep(60_000);
    const end = world.clock.now() + 330_000;

    const { stdout } = await until('operation abort --yes', () => world.clock.now() > end);

    const { reason, remedies } = JSON.parse((await ichor('operation explain -o json')).stdout);
    expect([reason, remedies[0].description]).toEqual(['EtcdNotWhole', expect.stringMatching(cure)]);
    expect(stdout).toContain(remedies[0].description);
    expect(stdout).not.toContain('can read no control plane');
  });
});

it('refuses a plan with the lost quorum and its cure', async () => {
  const { world, ichor, sleep } = await aTroubledCluster(3, 0);
  for (const name of ['cp2', 'cp3']) stopEtcd(world, world.find(name));
  await sleep(60_000);

  const run = await ichor('cluster rotate-ca --dry-run');

  exited(run, 'unreachable');
  expect(run.stderr).toMatch(/etcd has lost quorum; etcd on cp2 is not running[\s\S]*talosctl reboot --nodes/);
});
