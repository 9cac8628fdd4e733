import { expect, it } from 'vitest';
import { addSecrets, unreadableObjects } from '../../../internal/simulator/index.ts';
import { readRetiredKeys } from '../../../internal/store/retired-keys.ts';
import { eventually, startManagedLab } from '../../real/controller/managed-lab.ts';
import { MANAGEMENT_TOOLS, startManagementCluster } from '../../real/controller/management.ts';
import { type Replica, startReplica } from '../../real/controller/replica.ts';
import { describeReal } from '../../support/real.ts';
import { applyPolicy } from './applied-policy.ts';

describeReal('a policy under two replicas', { tools: MANAGEMENT_TOOLS }, () => {
  it("rotates a lab's key ten times despite killed replicas, and keeps every unexported retired key", async () => {
    await using stack = new AsyncDisposableStack();
    const server = stack.use(await startManagementCluster());
    const { lab, store } = stack.use(await startManagedLab(server, { controlPlanes: 1, workers: 0 }));
    const start = async (): Promise<Replica[]> => [
      stack.use(await startReplica(server.kubeconfig)),
      stack.use(await startReplica(server.kubeconfig)),
    ];
    addSecrets(lab.world, 20);
    const writeKeys = new Set<string | undefined>();
    const unreadable = new Set<string>();
    const watching = setInterval(() => {
      for (const machine of lab.world.planes()) {
        writeKeys.add(machine.plane?.apiServer.storageKeys[0]?.secret);
        for (const { name } of unreadableObjects(lab.world, machine)) unreadable.add(name);
      }
    }, 100);
    stack.defer(() => clearInterval(watching));
    let replicas = await start();
    const policy = await applyPolicy(server, store, { etcdEncryption: { interval: '1s' } });

    for (const moment of [{ runs: 2 }, { current: { revision: 4, state: 'Committed' } }, { revision: 7 }]) {
      await policy.until(moment);
      for (const { child } of replicas) child.kill('SIGKILL');
      replicas = await start();
    }
    await policy.until({ runs: 10 });
    await policy.patch({ etcdEncryption: { interval: '168h' } });
    await policy.until({ state: 'UpToDate', revision: 10, runs: 10 });

    const [active, ...previous] = [...writeKeys].reverse();
    expect([previous.length, [...unreadable]]).toEqual([10, []]);
    expect((await store.readState()).bundle.secretboxEncryptionSecret?.expose()).toBe(active);
    // Nothing was exported, so no key may be pruned.
    expect((await readRetiredKeys(store)).map(({ secret }) => secret.expose())).toEqual(previous);
    await eventually(async () => expect(await store.listOperations()).toHaveLength(3));
  }, 1_800_000);
});
