import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { runCli } from '../../../internal/cli/run-cli.ts';
import { createConnections } from '../../../internal/engine/index.ts';
import { startLab } from '../../../internal/lab/index.ts';
import { createSystemClock } from '../../../pkg/clock/index.ts';
import { aCliEnvironment, aFolder } from '../../builders/cli.ts';

describe('ichor cluster rotate --all', () => {
  it.for([
    ['1.15.0', [0, 0, 0], /No reboot is planned.*If Ichor cannot verify a restart/],
    ['1.15.0-beta.1', [2], /2 to 3 reboots/],
    ['1.14.1', [2], /2 to 3 reboots/],
  ])('on a lab of Talos %s reboots the control planes %j times', async ([talosVersion, reboots, planned], context) => {
    const home = aFolder();
    const lab = await startLab({
      directory: home.path,
      controlPlanes: reboots.length,
      workers: 1,
      talosVersion,
      bootSeconds: 1,
    });
    const imported = aFolder();
    context.onTestFinished(async () => {
      await lab.close();
      for (const folder of [home, imported]) folder[Symbol.dispose]();
    });
    async function ichor(line) {
      const { environment, printed } = aCliEnvironment({
        directory: imported.path,
        connections: createConnections({}),
      });
      const args = [...line.split(' '), '--dir', imported.path];
      const code = await runCli(args, { ...environment, clock: createSystemClock() });
      expect(code, `${printed.stdout}${printed.stderr}`.slice(-3_000)).toBe(0);
      return printed.stdout.replaceAll(/\s+/g, ' ');
    }
    const { world } = lab;
    const old = world.bundle.etcd.certificate.fingerprint;
    const before = world.machines().map(({ boot }) => boot);
    await ichor(`cluster import --talosconfig ${join(home.path, 'talosconfig')}`);

    const printed = await ichor('cluster rotate --all --yes --follow --settle 1s');

    expect(printed).toMatch(planned);
    expect(world.machines().map(({ boot }, index) => boot - before[index])).toEqual([...reboots, 0]);
    for (const { plane } of world.planes()) expect(plane.etcd.pool).not.toContain(old);
    await ichor('cluster status --check --expiry-days 0');
  });
});
