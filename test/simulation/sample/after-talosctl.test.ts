import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { powerOff, storeConfiguration } from '../../../internal/simulator/index.ts';
import { renderStage } from '../../../pkg/machineconfig/index.ts';
import { aSimulatedCluster, createMint, exited } from '../../builders/simulated-cli.ts';
import { aTalosconfig } from '../../builders/talosconfig.ts';

const mint = await createMint(2);
const IMPORT = 'cluster import --dir new --talosconfig';

/** A cluster on which talosctl has made every node accept a new CA. `printed` is the talosconfig that works after the switch. */
async function accepting(target: 'talos' | 'kubernetes', controlPlanes = 1) {
  const cluster = await aSimulatedCluster(mint, controlPlanes, 1);
  const { world, path } = cluster;
  const change = { target, old: world.bundle[target], new: mint.ca(target, 1) };
  async function apply(stage: 'Accepting' | 'Issuing' | 'Dropping', ...names: string[]): Promise<void> {
    for (const node of world.machines().filter(({ name }) => names.includes(name)))
      storeConfiguration(world, node, renderStage(node.config, [change], stage, { talosVersion: 'v1.14.1' }), {
        staged: false,
      });
    await cluster.sleep(120_000);
  }
  await apply('Accepting', ...world.machines().map(({ name }) => name));
  const endpoints = world.planes().map(({ address }) => address);
  const ca = target === 'talos' ? change.new : world.bundle.talos;
  writeFileSync(join(path, 'printed'), await aTalosconfig(ca, world.clock.now(), { endpoints }), { mode: 0o600 });
  const says = async (line: string): Promise<string> => {
    const { stdout, stderr } = await cluster.ichor(line);
    return `${stdout} ${stderr}`.replaceAll(/\s+/g, ' ');
  };
  return { ...cluster, apply, says };
}

describe.each([
  { target: 'talos', order: 'cp1, and then from w1', first: 'cp1', second: 'w1' },
  { target: 'kubernetes', order: 'w1, and then from cp1', first: 'w1', second: 'cp1' },
] as const)('after talosctl was interrupted in the $target CA', ({ target, order, first, second }) => {
  it('offers to remove a CA that is only accepted, but not while a node cannot be read', async () => {
    const { says, world, sleep } = await accepting(target);
    const command = `talosctl edit machineconfig -n ${world.find(first)?.address}`;
    expect(await says('cluster status')).toContain(`remove it from ${order}, starting with: ${command}`);

    for (const node of world.machines().filter(({ name }) => name === 'w1')) powerOff(world, node);
    await sleep(60_000);

    const status = await says('cluster status');
    expect(status).toContain('Keep it for now, because w1 could not be read.');
    expect(status).not.toContain('remove it');
  });

  it('keeps the CA that one control plane issues with', async () => {
    const { says, apply } = await accepting(target, 3);
    await apply('Issuing', 'cp1');

    const status = await says('cluster status');

    expect(status).toContain('Keep it for now, because cp1 may use it. If talosctl rotate-ca was interrupted');
    expect(status).toMatch(/Next: .*If talosctl rotate-ca was interrupted/);
    expect(status).not.toMatch(/remove it|reset/i);
  });

  it('leads from a finished switch to a cluster without the old CA', async () => {
    const { ichor, says, apply } = await accepting(target);
    await apply('Issuing', 'cp1', 'w1');
    exited(await ichor(`${IMPORT} printed`));
    expect(await says('cluster status --dir new')).toContain(`remove it from ${order}`);

    await apply('Dropping', first);
    await apply('Dropping', second);
    exited(await ichor('config apply --dir new --yes'));

    expect(exited(await ichor('cluster status --dir new --check'))).not.toContain('Also trusted');
  });
});

describe('after talosctl has switched only the control plane to a new Talos CA', () => {
  it.each([`${IMPORT} talosconfig`, `${IMPORT} talosconfig --secrets secrets.yaml`, 'cluster status'])(
    '%s points to the printed talosconfig',
    async (line) => {
      const { says, apply } = await accepting('talos');
      await apply('Issuing', 'cp1');

      expect(await says(line)).toContain('has printed the new talosconfig without writing it');
    },
  );

  it('keeps the old CA for the worker, and advises no reset even once that CA is gone', async () => {
    const { ichor, says, apply } = await accepting('talos');
    await apply('Issuing', 'cp1');
    exited(await ichor(`${IMPORT} printed`));
    const status = await says('cluster status --dir new');
    expect(status).toContain('Keep it for now, because w1 may use it');
    expect(status).not.toMatch(/remove it|reset/i);

    await apply('Dropping', 'cp1');

    for (const line of ['cluster status', 'config apply --yes', 'cluster rotate-ca --yes']) {
      const output = await says(`${line} --dir new`);
      expect(output).toContain('w1 may only be on another Talos CA');
      expect(output).not.toMatch(/reset it/i);
    }
  });
});
