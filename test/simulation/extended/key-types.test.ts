import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, vi } from 'vitest';
import * as handoffChecks from '../../../internal/operations/handoff/verify.ts';
import { createMint, WORLD_START } from '../../../internal/simulator/mint.ts';
import { powerOff } from '../../../internal/simulator/transitions.ts';
import { isWithheld } from '../../../pkg/pki/index.ts';
import { aCa } from '../../builders/certificates.ts';
import { bundleText } from '../../builders/own-bundle.ts';
import { exited, mint } from '../sample/cli-cluster.ts';
import { aTroubledCluster } from '../sample/troubled-cluster.ts';

const UPGRADED = { talosVersion: '1.15.0' };
const CAS = 'cluster rotate --only talos,kubernetes,etcd,kubernetes-aggregator';
const oneLine = (text: string): string => text.replaceAll(/\s+/g, ' ');

// The simulated API server has no access reviews. The lab's tests cover the check of new credentials.
const verify = vi.spyOn(handoffChecks, 'verifyCredentials').mockResolvedValue([]);

async function keyTypes({ ichor }, more = ''): Promise<string[]> {
  return JSON.parse((await ichor(`cluster status -o json${more}`)).stdout).certificates.map(({ keyType }) => keyType);
}

describe('the Ed25519 and P-256 CAs of a cluster', () => {
  it('are followed by P-384 once every node runs Talos 1.15, as the plan says', async () => {
    const cluster = await aTroubledCluster(1, 1, UPGRADED);

    expect(oneLine(await cluster.ok(`${CAS} --dry-run`))).toMatch(
      /key type changes.*the talos CA from ed25519 to ecdsa-p384.*the etcd CA from ecdsa-p256 to ecdsa-p384/,
    );
    await cluster.finish(CAS);

    expect(await keyTypes(cluster)).toEqual(Array(4).fill('ecdsa-p384'));
    expect(await cluster.ok(`${CAS} --dry-run`)).not.toContain('key type');
  });

  it.each([
    ['runs Talos 1.14', {}, ''],
    ['is excluded', UPGRADED, ' --exclude-node w1'],
    ['is off', UPGRADED, ''],
  ])('keep their type if a node %s', async (why, world, flags) => {
    const cluster = await aTroubledCluster(1, 1, world);
    const [before, command] = [await keyTypes(cluster), `cluster rotate --only kubernetes-aggregator${flags}`];
    if (why === 'is off') powerOff(cluster.world, cluster.world.find('w1'), undefined);

    expect(await cluster.finish(command)).not.toContain('key type');

    expect(await keyTypes(cluster)).toEqual(before);
  });

  it.each([
    ['kubernetes', '1.15.0', 1],
    ['etcd', '1.15.0', 1],
    ['kubernetes', '1.14.1', 0],
  ])(
    'are followed by P-384 if the %s CA has expired, and discovery has the worker on %s: %i',
    async (expired, version, count) => {
      const madeAt = (target) => (target === expired ? WORLD_START + 60_000 - 3_650 * 86_400_000 : undefined);
      const cluster = await aTroubledCluster(1, 1, { ...UPGRADED, mint: await createMint(1, { madeAt }) });
      cluster.world.find('w1').version = version;
      await cluster.sleep(180_000);

      const said = await cluster.ok(`cluster rotate --only ${expired} --yes`);

      expect(oneLine(said).includes(`the ${expired} CA from ecdsa-p256 to ecdsa-p384`)).toBe(count > 0);
      expect((await keyTypes(cluster)).filter((type) => type === 'ecdsa-p384')).toHaveLength(count);
    },
  );
});

describe('a post-quantum Talos CA', () => {
  async function rotateTo(cluster, algorithm: string): Promise<void> {
    const talos = await aCa('talos', { now: mint.startsAt - 3_600_000, algorithm });
    writeFileSync(join(cluster.path, 'next.yaml'), bundleText({ ...mint.bundle().bundle, talos }));
    await cluster.finish('cluster rotate --only talos --to next.yaml');
  }

  /** Imports into the folder `again`, from the config that the control plane has now. */
  function importConfig({ world, path, ichor }) {
    writeFileSync(join(path, 'config.yaml'), world.planes()[0].config);
    return ichor('cluster import --dir again --talosconfig talosconfig --secrets config.yaml');
  }

  it('can be introduced, imported, rotated and left', async () => {
    const cluster = await aTroubledCluster(1, 1, UPGRADED);

    await rotateTo(cluster, 'ml-dsa-65');
    expect(isWithheld(verify.mock.lastCall[0].talos.credentials.certificate)).toBe(false);
    const refused = await cluster.ichor('cluster import --dir again --talosconfig talosconfig');
    exited(refused, 'refused');
    expect(oneLine(refused.stderr)).toMatch(/get machineconfig v1alpha1 -o yaml \| ichor cluster import --secrets -/);
    exited(await importConfig(cluster));
    expect(await keyTypes(cluster, ' --dir again')).toContain('ml-dsa-65');

    await cluster.finish('cluster rotate --only talos');
    expect(await keyTypes(cluster)).toContain('ml-dsa-65');
    await rotateTo(cluster, 'ecdsa-p384');
    expect(await keyTypes(cluster)).not.toContain('ml-dsa-65');
  });

  it.each(['Accepting', 'Issuing', 'Dropping'])(
    'is imported from a config after its store was lost in %s',
    async (stage) => {
      const cluster = await aTroubledCluster(1, 1, UPGRADED);
      await rotateTo(cluster, 'ml-dsa-65');
      const [before, configs] = [
        cluster.read('audit.jsonl').length,
        () =>
          cluster.world
            .machines()
            .map(({ config }) => config)
            .join(),
      ];
      let entered: string | undefined;
      await cluster.until('cluster rotate --only talos --yes --follow --settle 1s', () => {
        if (cluster.read('audit.jsonl').includes(`entering ${stage}`, before)) entered ??= configs();
        return entered !== undefined && entered !== configs();
      });
      await cluster.sleep(600_000);

      const imported = await importConfig(cluster);

      exited(imported);
      expect(oneLine(imported.stdout + imported.stderr)).toMatch(/middle of a rotation|unfinished rotation/);
    },
  );
});
