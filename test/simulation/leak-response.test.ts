import { writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { JOIN_TARGETS, ROTATION_FINALIZER, TARGETS } from '../../api/v1alpha1/index.ts';
import { secretsInBundle } from '../../internal/engine/leaks/held.ts';
import { createDirectoryFleet } from '../../internal/operations/fleet/directory.ts';
import { credentialFiles } from '../../internal/operations/handoff/credential-files.ts';
import { settingsOf } from '../../internal/operations/request.ts';
import { readLeaks } from '../../internal/store/leaked-secrets.ts';
import { createSilentLogger } from '../../internal/telemetry/index.ts';
import { aCliEnvironment, aFolder } from '../builders/cli.ts';
import { bundleText } from '../builders/own-bundle.ts';
import { aTalosconfig } from '../builders/talosconfig.ts';
import { OWN_BUNDLES } from './journeys/cluster.ts';
import { createWitness } from './journeys/witness.ts';
import { aManagedCluster, apiOf, aWorld, heldIn } from './sample/managed-cluster.ts';

const TO = { to: { secretRef: { name: 'own-1' } } };
const ENCRYPTION = 'etcd-encryption';

describe('a leak response that is requested during another operation', () => {
  it('is refused, without aborting the running rotation, if it asks for the same new bundle as that rotation', async () => {
    const cluster = await aManagedCluster();
    await cluster.rotate('planned', { targets: ['talos'], ...TO });
    await cluster.until('planned', 'AwaitingCredentials');

    await cluster.rotate('leak', { targets: ['talos'], compromised: true, ...TO });

    expect((await cluster.until('leak', 'SourceRefused')).message).toContain('leaked');
    expect((await cluster.operations.get('planned')).metadata.deletionTimestamp).toBeUndefined();
    // A refused response still records the leak.
    expect(await cluster.leaked()).toEqual(expect.arrayContaining(cluster.held()));
    await cluster.operations.delete('planned');
    await cluster.until('planned', undefined);
    expect(await cluster.leaked()).toContain(secretsInBundle(OWN_BUNDLES[1])[0].fingerprint);
  });

  it('aborts the running rotation and starts before a queued rotation, when created through the Ichor API', async () => {
    const cluster = await aManagedCluster();
    await cluster.rotate('running', { targets: ['talos'] });
    await cluster.until('running', 'AwaitingCredentials');
    await cluster.rotate('another', { targets: ['talos-token'] });
    const leaked = cluster.held();
    const request = { targets: ['talos'], compromised: true };

    const { plan } = await cluster.call('planOperation', request);
    expect([plan.blocker, JSON.stringify(plan.warnings)]).toEqual(['', expect.stringContaining('Ichor aborts it')]);
    const { name } = (await cluster.call('createOperation', request)).operation;

    await cluster.until(name, 'AwaitingCredentials');
    expect(await cluster.operations.get('running')).toBeUndefined();
    expect((await cluster.operations.get('another')).status.phase).toBe('Pending');
    expect(await cluster.leaked()).toEqual(expect.arrayContaining(leaked));
    expect((await cluster.call('planOperation', request)).plan.blocker).toContain('already responding');
  });
});

it('a leak response aborts the operation that the local UI server is running, and then starts', async () => {
  const world = await aWorld();
  const witness = createWitness(world);
  using folder = aFolder();
  const endpoints = world.planes().map(({ address }) => address);
  const talosconfig = await aTalosconfig(world.bundle.talos, world.clock.now(), { endpoints });
  writeFileSync(join(folder.path, 'secrets.yaml'), bundleText(world.bundle), { mode: 0o600 });
  writeFileSync(join(folder.path, 'talosconfig'), talosconfig, { mode: 0o600 });
  const { environment } = aCliEnvironment({ directory: folder.path });
  const store = await environment.openStore({ directory: folder.path, credentials: {} });
  const fleet = createDirectoryFleet({
    ports: { store, connections: witness.connect(), clock: witness.time.background },
    files: credentialFiles(folder.path),
    settings: settingsOf({ settleMs: 1_000 }),
    log: createSilentLogger(),
    signal: new AbortController().signal,
  });
  const call = apiOf(witness, fleet, { cluster: basename(folder.path) });
  async function handOffOf({ operation: { name } }) {
    const reason = async () => (await store.readOperation(name))?.status.reason;
    for (let tries = 0; tries < 150 && (await reason()) !== 'AwaitingCredentials'; tries += 1)
      await witness.time.during(witness.time.forUser().sleep(2_000));
    expect(await reason()).toBe('AwaitingCredentials');
  }
  await handOffOf(await call('createOperation', { targets: ['talos'] }));
  const leaked = heldIn(world);

  await handOffOf(await call('createOperation', { targets: ['talos'], compromised: true }));

  expect(await store.listOperations()).toMatchObject([{ metadata: { finalizers: [ROTATION_FINALIZER] } }]);
  expect((await readLeaks(store)).map(({ fingerprint }) => fingerprint).sort()).toEqual([...new Set(leaked)].sort());
  await witness.time.during(Promise.resolve(fleet[Symbol.asyncDispose]()));
});

it('a leak response skips the shared encryption key of an Active/Standby pair, which the RotationPolicy rotates', async () => {
  const cluster = await aManagedCluster();
  const deterministic = { rootSecretRef: { name: 'root' }, replicationGroupID: '3f0c1d6a9b7e4852a1c4e07d5b92f638' };
  await cluster.policy({ etcdEncryption: { interval: '168h', deterministic } });

  const planned = await cluster.call('planOperation', { targets: [...TARGETS], compromised: true });
  expect([planned.plan.blocker, planned.targets]).toEqual(['', TARGETS.filter((each) => each !== ENCRYPTION)]);

  await cluster.rotate('key', { targets: [ENCRYPTION], compromised: true });
  await cluster.until('key', 'KeySharedWithPair');
  expect(await cluster.leaked()).toEqual(expect.arrayContaining(cluster.held()));

  await cluster.rotate('leak', { targets: ['talos', ENCRYPTION], compromised: true });
  const { keyLeftTo, keyRotation } = await cluster.until('leak', 'AwaitingCredentials');
  expect([keyLeftTo, keyRotation]).toEqual(['keys', undefined]);
});

it("the controller refuses to rotate to another cluster's bundle, and runs the next queued operation", async () => {
  const cluster = await aManagedCluster();
  await cluster.register('dr', OWN_BUNDLES[1], '10.5.9.9');
  await cluster.rotate('a-missing', { to: { secretRef: { name: 'missing' } } });
  await cluster.rotate('b-taken', { targets: [...JOIN_TARGETS], ...TO });
  await cluster.rotate('c-next', { targets: ['talos-token'] });

  expect((await cluster.until('b-taken', 'SourceRefused')).message).toContain('is in use on the cluster dr');
  await cluster.until('c-next', 'Completed');
});
