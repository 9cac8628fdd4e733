import { randomBytes } from 'node:crypto';
import { mkdtemp, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFailed } from 'vitest';
import { addSecrets, answer, storedObjects, unreadableObjects } from '../../../internal/simulator/index.ts';
import { startIchor } from '../../e2e/ichor-process.ts';
import { conditionOf, eventually, startManagedLab } from '../../real/controller/managed-lab.ts';
import { startManagementCluster } from '../../real/controller/management.ts';
import { startReplica } from '../../real/controller/replica.ts';
import { builtIchor } from '../../support/built-ichor.ts';
import { sayOnStderr } from '../../support/clock-lines.ts';
import { applyPolicy, exampleSpec } from './applied-policy.ts';

const MARKERS = '/api/v1/namespaces/kube-system/configmaps';

/** Creates or deletes the `ichor-standby` ConfigMap, which marks a lab as the Standby. */
export function setRole({ lab: { world } }, role: 'Active' | 'Standby'): void {
  const request =
    role === 'Standby'
      ? { method: 'POST', path: MARKERS, body: { metadata: { name: 'ichor-standby' } } }
      : { method: 'DELETE', path: `${MARKERS}/ichor-standby` };
  answer(world, world.planes()[0], { ...request, query: {} });
}

/**
 * Starts a pair of labs at key revision 1, each with a policy in its own namespace. The lab `east` is the Active. Their
 * seed bundles are synced continuously, as the guide describes.
 */
export async function startSyncedPair() {
  await using stack = new AsyncDisposableStack();
  const server = stack.use(await startManagementCluster());
  const labs = [];
  const root = { data: { 'root-key': randomBytes(32).toString('base64') } };
  for (const role of ['Active', 'Standby'] as const) {
    const managed = stack.use(
      await startManagedLab(server, { controlPlanes: 1, workers: 0 }, role === 'Active' ? 'east' : 'west'),
    );
    if (role === 'Standby') setRole(managed, role);
    await managed.secrets.create('derivation-root', root);
    labs.push(managed);
  }
  const replica = stack.use(await startReplica(server.kubeconfig, ['--settle', '1s', '--resync', '5s']));
  const [east, west] = await Promise.all(labs.map((managed) => sideOf(server, managed)));
  onTestFailed(async () => console.log(replica.log().slice(-20_000)));

  const sync = { isOn: true, isOver: false, rounds: 0, errors: [] };
  const running = (async () => {
    while (!sync.isOver) {
      if (sync.isOn)
        for (const [from, to] of [
          [east, west],
          [west, east],
        ])
          await carry(server, from, to, sync.errors);
      sync.rounds += 1;
      await sleep(3_000);
    }
  })();
  stack.defer(() => {
    sync.isOver = true;
    return running;
  });

  sayOnStderr('the pair is set up');
  const pair = { server, replica, east, west, sync };
  await approve(east, 1);
  await Promise.all([east, west].map(({ policy }) => policy.until({ revision: 1, state: 'UpToDate' })));
  const started = stack.move();
  return { ...pair, [Symbol.asyncDispose]: () => started.disposeAsync() };
}

async function sideOf(server, managed) {
  const policy = await applyPolicy(server, managed.store, await exampleSpec('policy-pair'));
  const home = await mkdtemp(join(server.plane.directory, 'home-'));
  const program = await builtIchor();
  return {
    ...managed,
    policy,
    /** Runs the built `ichor` against this cluster of the pair. */
    async ichor(line: string) {
      const at = ['--kubeconfig', server.kubeconfig, '-n', managed.store.namespace, '--cluster', managed.store.name];
      const child = startIchor([...line.split(' '), ...at], { home, program });
      return { code: await child.ended, output: child.output() };
    },
    untilReady: (reason: string) =>
      eventually(async () => expect(conditionOf(await policy.read(), 'Ready')).toMatchObject({ reason })),
  };
}

async function carry(server, from, to, errors: string[]): Promise<void> {
  const file = join(server.plane.directory, 'seeds.yaml');
  const exported = await from.policy.ichor('seed export keys');
  if (exported.code !== 0) return;
  await writeFile(file, exported.stdout);
  const { code, stderr } = await to.policy.ichor(`seed import keys -f ${file}`);
  if (code === 4) errors.push(stderr);
}

/** Approves a revision of the pair's encryption key on the Active, as soon as the Standby reports Prepared. */
export async function approve({ policy }, revision: number): Promise<void> {
  await policy.until({ state: 'Waiting', pair: { revision, phase: 'WaitingApproval', standby: 'Prepared' } });
  expect(await policy.ichor(`policy approve keys --revision ${revision}`)).toMatchObject({ stderr: '', code: 0 });
  sayOnStderr(`approved revision ${revision}`);
}

/** Returns the encryption keys that a cluster's running API server has loaded, starting with its write key. */
export function keysOn({ lab: { world } }) {
  return world.planes()[0].plane.apiServer.storageKeys;
}

/** Stores a Secret on the Standby as the Active would have encrypted it, and expects every object there to be readable. */
export function replicate(active, standby): void {
  const { world } = standby.lab;
  for (const key of new Set(storedObjects(active.lab.world).map((object) => object.key)))
    if (key.provider !== 'identity') addSecrets(world, 1, key);
  expect(unreadableObjects(world, world.planes()[0])).toEqual([]);
}
