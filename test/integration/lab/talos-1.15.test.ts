import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { runCli } from '../../../internal/cli/run-cli.ts';
import { createConnections } from '../../../internal/engine/index.ts';
import { startLab } from '../../../internal/lab/index.ts';
import { createSystemClock } from '../../../pkg/clock/index.ts';
import { aCliEnvironment, aFolder } from '../../builders/cli.ts';

describe.concurrent('a lab with the config documents of Talos 1.15', () => {
  it.for([
    ['1.15.0', 6],
    ['1.15.0-beta.1', 0],
  ])(
    'on %s is imported and rotated after a leak, through %i restarts of etcd',
    async ([talosVersion, restarts], context) => {
      const [home, imported] = [aFolder(), aFolder()];
      const lab = await startLab({ directory: home.path, controlPlanes: 3, workers: 1, talosVersion, bootSeconds: 1 });
      const { world } = lab;
      const seen = { fewestMembers: 3, restarts: 0 };
      const trace = world.trace;
      world.trace = (what) => {
        trace(what);
        if (what.endsWith('etcd stopped for its new CAs')) seen.restarts += 1;
        seen.fewestMembers = Math.min(
          seen.fewestMembers,
          world.planes().filter(({ plane }) => plane.etcd.isRunning).length,
        );
      };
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
        expect(await runCli(args, { ...environment, clock: createSystemClock() }), printed.stderr.slice(-3_000)).toBe(
          0,
        );
        return printed.stdout;
      }
      const leaked = world.bundle.etcd.certificate.fingerprint;
      await ichor(`cluster import --talosconfig ${join(home.path, 'talosconfig')}`);
      expect(readFileSync(join(imported.path, 'secrets.yaml'), 'utf8')).toContain(
        btoa(world.bundle.etcd.certificate.pem),
      );

      const result = JSON.parse(await ichor('cluster rotate --all --compromised --yes --follow --settle 1s -o json'));

      expect(result.secrets.map((each) => each.result).sort()).toEqual(['indirect', ...Array(8).fill('refused')]);
      expect(seen).toEqual({ fewestMembers: 2, restarts });
      for (const { config, plane } of world.planes()) {
        expect(config).toContain('kind: EtcdCAConfig');
        expect(config).not.toMatch(/^ +etcd:/m);
        expect([plane.etcd.pool.length, plane.etcd.pool.includes(leaked)]).toEqual([1, false]);
      }
      await ichor('cluster status --check --expiry-days 0');
      await ichor('cluster access');
    },
  );
});
