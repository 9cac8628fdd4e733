import { readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { powerOff } from '../../../internal/simulator/transitions.ts';
import { aCa } from '../../builders/certificates.ts';
import { bundleText } from '../../builders/own-bundle.ts';
import { aCluster, exited, mint } from './cli-cluster.ts';

const OLD = mint.bundle().bundle;
const NEXT = { talosVersion: '1.15.0', shape: 'typed-etcd', workers: 1 };
const aggregator = mint.ca('kubernetes-aggregator', 1);
const mlDsa = (algorithm = 'ml-dsa-65', keyLabel = 'PRIVATE KEY') =>
  aCa('talos', { now: mint.startsAt - 3_600_000, algorithm, keyLabel });

async function withSource(changed, world = NEXT) {
  const cluster = await aCluster(1, world);
  writeFileSync(join(cluster.path, 'next.yaml'), bundleText({ ...OLD, ...changed }));
  const run = (flags) => cluster.ichor(`cluster rotate --to next.yaml ${flags}`);
  return {
    ...cluster,
    plan: async (flags = '--all') => exited(await run(`--dry-run ${flags}`)).replaceAll(/\s+/g, ' '),
    async refusal(flags = '--all') {
      const refused = await run(`--yes ${flags}`);
      exited(refused, 'refused');
      const files = readdirSync(cluster.path, { recursive: true });
      expect(files.filter((name) => /source-|rotation|operations\/./.test(name))).toEqual([]);
      return refused.stderr.replaceAll(/\s+/g, ' ');
    },
  };
}

describe('a bundle that introduces ML-DSA', () => {
  it('may replace other secrets too, and the plan warns of the consequences', async () => {
    const cluster = await withSource({ talos: await mlDsa(), aggregator });

    const plan = await cluster.plan();

    expect(plan).toMatch(/Older versions of talosctl.*go back to Talos 1.14/);
    expect(plan).not.toContain('Do not reboot a worker');
    expect(await cluster.plan('--only kubernetes-aggregator')).not.toContain('ML-DSA');
  });

  it('is refused with a PEM label that Talos cannot read', async () => {
    const cluster = await withSource({ talos: await mlDsa('ml-dsa-65', 'ML-DSA PRIVATE KEY') });

    expect(await cluster.refusal('--only talos')).toContain('Change the label to PRIVATE KEY');
  });

  it('needs Talos 1.15', async () => {
    const cluster = await withSource({ talos: await mlDsa() }, {});

    expect(await cluster.refusal()).toMatch(/needs Talos 1.15 or later on every node, and cp1 runs v?1.14/);
  });

  it('needs every node to be read, even an excluded one', async () => {
    const cluster = await withSource({ talos: await mlDsa() });
    powerOff(cluster.world, cluster.world.find('w1'), undefined);

    expect(await cluster.refusal('--only talos --exclude-node w1')).toContain('w1 could not be read');
  });

  it.each(['kubernetes', 'etcd', 'aggregator'])('is refused for the %s CA', async (name) => {
    const cluster = await withSource({ [name]: await mlDsa() });

    expect(await cluster.refusal()).toContain('has an ML-DSA key, which is supported only for the Talos CA');
  });
});
