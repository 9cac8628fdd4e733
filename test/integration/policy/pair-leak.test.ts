import { expect, it } from 'vitest';
import { REQUEST_ANNOTATION, ROTATION_POLICY } from '../../../api/v1alpha1/resources/index.ts';
import { powerOff, powerOn } from '../../../internal/simulator/index.ts';
import { CONFIG_MAP, objectsOf } from '../../../internal/store/kubernetes/objects.ts';
import { eventually } from '../../real/controller/managed-lab.ts';
import { MANAGEMENT_TOOLS } from '../../real/controller/management.ts';
import { describeReal } from '../../support/real.ts';
import { applyPolicy, exampleSpec } from './applied-policy.ts';
import { approve, keysOn, replicate, setRole, startSyncedPair } from './synced-pair.ts';

const LIMIT_MS = 1_200_000;

async function requestRevision({ server }, active, revision: number): Promise<void> {
  const metadata = { annotations: { [REQUEST_ANNOTATION]: String(revision) } };
  await objectsOf(server.client, ROTATION_POLICY, active.store.namespace).patch('keys', { metadata });
  await active.policy.until({ pair: { revision, phase: 'WaitingApproval', standby: 'Prepared' } });
}

/**
 * Checks that both clusters have completed this key revision and hold none of the `leaked` keys, and that the Standby
 * can read the Active's data.
 */
async function expectRecovered(active, standby, revision: number, leaked): Promise<void> {
  for (const side of [active, standby]) {
    await side.policy.until({ revision, state: 'UpToDate' });
    await side.untilReady('Scheduled');
    expect(keysOn(side).map(({ name }) => name)).toEqual([expect.stringMatching(`^r${revision}-`)]);
    for (const { secret } of leaked) expect(side.lab.world.planes()[0].config).not.toContain(secret);
  }
  replicate(active, standby);
}

describeReal(
  'an Active and a Standby cluster whose seed bundles are synced continuously',
  { tools: MANAGEMENT_TOOLS },
  () => {
    it(
      'refuse a manual key rotation, and recover from a leak on the Standby while a key revision awaits approval',
      async () => {
        await using pair = await startSyncedPair();
        const { east, west } = pair;
        const manual = await east.ichor('cluster rotate-key --yes');
        expect(manual).toEqual({ code: 4, output: expect.stringContaining(`${REQUEST_ANNOTATION}=2`) });
        await west.apply('manual', { type: 'key-rotation', caRotation: undefined });
        await west.until('manual', { stage: 'Pending', reason: 'KeySharedWithPair' });
        await west.operations.delete('manual');
        await west.untilGone('manual');
        await requestRevision(pair, east, 2);
        replicate(east, west);
        const leaked = keysOn(west);

        const response = await west.ichor('cluster rotate --all --compromised --yes --follow');

        expect(response).toEqual({ code: 0, output: expect.stringContaining('ichor policy approve keys') });
        await east.untilCondition('SecretsExposed', 'LeakedSecretInUse');
        await approve(east, 3);
        await expectRecovered(east, west, 3, leaked);
        for (const side of [east, west]) await side.untilCondition('SecretsExposed', 'NoLeakedSecret');
        expect(pair.sync.errors).toEqual([]);
      },
      LIMIT_MS,
    );

    it(
      'recover from a leak on the Active while the Standby is off, if the user forces the approval',
      async () => {
        await using pair = await startSyncedPair();
        const { east, west } = pair;
        const leaked = keysOn(east);
        const { world } = west.lab;
        powerOff(world, world.planes()[0], undefined);

        const response = await east.ichor('cluster rotate --only etcd-encryption --compromised --yes');

        expect(response).toEqual({ code: 5, output: expect.stringContaining('ichor policy approve keys') });
        await east.policy.until({ reason: 'StandbyNotPrepared', pair: { revision: 2, phase: 'WaitingApproval' } });
        expect((await east.policy.ichor('policy approve keys')).stderr).toContain('a failover loses');
        expect(await east.policy.ichor('policy approve keys --force')).toMatchObject({ code: 0 });
        await east.policy.until({ revision: 2 });
        await east.untilReady('StandbyCannotRead');
        powerOn(world, world.planes()[0]);
        await expectRecovered(east, west, 2, leaked);
        await west.untilCondition('SecretsExposed', 'NoLeakedSecret');
        // Only the encryption key was replaced, so the other secrets of the leaked bundle are still exposed.
        expect(await east.ichor('cluster status --check')).toEqual({
          code: 11,
          output: expect.stringContaining(
            'exposed: the leaked talos, kubernetes, etcd, kubernetes-aggregator, service-account,',
          ),
        });
      },
      LIMIT_MS,
    );

    it(
      'keep working when the Active loses its policy and seed bundles, after a failover, and when the Active is lost',
      async () => {
        await using pair = await startSyncedPair();
        const { server, east, west, sync } = pair;
        const mapsOf = ({ store }) => objectsOf(server.client, CONFIG_MAP, store.namespace);
        const ofPolicy = async (side) =>
          (await mapsOf(side).list()).map(({ metadata }) => metadata.name).filter((name) => name.startsWith('keys-'));
        const afterSync = async () => {
          const { rounds } = sync;
          await eventually(() => expect(sync.rounds).toBeGreaterThan(rounds + 1));
        };

        sync.isOn = false;
        await afterSync();
        await objectsOf(server.client, ROTATION_POLICY, east.store.namespace).delete('keys');
        for (const { metadata } of await east.operations.list()) await east.operations.delete(metadata.name);
        for (const name of await ofPolicy(east)) await mapsOf(east).delete(name);
        await applyPolicy(server, east.store, await exampleSpec('policy-pair'));
        await east.policy.until({ pair: { revision: 2, phase: 'WaitingApproval' } });
        sync.isOn = true;
        await east.policy.until({ pair: { standby: 'Prepared' } });

        setRole(west, 'Active');
        await west.policy.until({ reason: 'RoleConflict' });
        setRole(east, 'Standby');
        await approve(west, 2);
        for (const side of [east, west]) await side.policy.until({ revision: 2, state: 'UpToDate' });
        replicate(west, east);

        const { world } = west.lab;
        powerOff(world, world.planes()[0], undefined);
        await west.policy.until({ reason: 'ClusterNotReady' });
        setRole(east, 'Active');
        const conflict = await east.policy.until({ reason: 'RoleConflict' });
        const report = `keys-report-${/and (\S+) are Active/.exec(conflict.message)?.[1]}`;
        await mapsOf(west).delete(report);
        await afterSync();
        await mapsOf(east).delete(report);
        await afterSync();

        await east.policy.until({ state: 'UpToDate', pair: { role: 'Active' } });
        expect(await ofPolicy(east)).not.toContain(report);
        expect(sync.errors).toEqual([]);
      },
      LIMIT_MS,
    );
  },
);
