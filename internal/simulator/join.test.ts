import { beforeAll, describe, expect, it } from 'vitest';
import { joinSecretsOf } from '../../pkg/bundle/index.ts';
import { bootstrapSecretName } from '../../pkg/kube/index.ts';
import { renderJoinSecrets } from '../../pkg/machineconfig/index.ts';
import { type JoinSecrets, type JoinTarget, newJoinSecrets } from '../../pkg/pki/index.ts';
import type { ApplyMode } from '../../pkg/talos/index.ts';
import { bootstrapUser, hasBootstrapSecret } from './bootstrap-tokens.ts';
import { discoveredBy, peersOf, restartApid } from './join.ts';
import { answer } from './kube-api.ts';
import type { SimMachine } from './machine.ts';
import { createMint, type Mint } from './mint.ts';
import { applyConfiguration } from './talos-answers.ts';
import { beginReboot, restartKubelet } from './transitions.ts';
import { createWorld, type WorldOptions } from './world.ts';

let mint: Mint;
beforeAll(async () => {
  mint = await createMint(1);
});

function aCluster(target: JoinTarget, options: Partial<WorldOptions> = {}) {
  const world = createWorld({ seed: 1, controlPlanes: 3, workers: 1, mint, ...options });
  const [cp1, cp2, cp3, w1] = world.machines() as [SimMachine, SimMachine, SimMachine, SimMachine];
  const next: JoinSecrets = newJoinSecrets([target], (length) => Buffer.alloc(length, 9));
  const old = joinSecretsOf(world.bundle);
  return {
    ...{ world, cp1, cp2, cp3, w1, next, old: old.bootstrapToken.expose() },
    apply: (machine: SimMachine, mode: ApplyMode = 'NO_REBOOT') =>
      applyConfiguration(world, machine, { config: renderJoinSecrets(machine.config, next), mode }),
    pass: (seconds: number) => world.clock.run(world.clock.sleep(seconds * 1_000)),
    deleteOldSecret() {
      const path = `/api/v1/namespaces/kube-system/secrets/${bootstrapSecretName(old.bootstrapToken)}`;
      expect(answer(world, cp1, { method: 'DELETE', path, query: {} }).status).toBe(200);
    },
  };
}

describe('the Talos token (machine.token) in the simulator', () => {
  it('when changed only on a worker, leaves the worker without an apid certificate from its next reboot until trustd gets the new token', async () => {
    const { world, cp1, w1, apply, pass } = aCluster('talos-token');
    apply(w1);
    await pass(30);
    expect(w1.apid.state).toBe('serving');
    beginReboot(world, w1);
    await pass(60);
    expect(w1.apid.state).toBe('no-certificate');
    apply(cp1);
    await pass(10);
    expect(w1.apid.state).toBe('serving');
  });

  it('can be changed only with a reboot before Talos 1.14', async () => {
    const { world, cp1, next, apply, pass } = aCluster('talos-token', { talosVersion: '1.13.9', shape: 'legacy' });
    expect(() => apply(cp1)).toThrow("can't be applied in immediate mode");
    apply(cp1, 'STAGED');
    await pass(10);
    expect(cp1.join.secrets.talosToken).not.toEqual(next.talosToken);
    beginReboot(world, cp1);
    await pass(60);
    expect(cp1.join.secrets.talosToken).toEqual(next.talosToken);
  });
});

describe('the bootstrap token (cluster.token) in the simulator', () => {
  it('when changed, restarts the kubelet and API server and gets a new Secret while the old token Secret remains', async () => {
    const { world, cp1, next, old, apply, pass } = aCluster('bootstrap-token');
    apply(cp1);
    await pass(60);
    expect([cp1.kubelet.instance, cp1.plane?.apiServer.instance]).toEqual([2, 2]);
    expect([old, next.bootstrapToken?.expose() ?? ''].map((each) => hasBootstrapSecret(world, each))).toEqual([
      true,
      true,
    ]);
  });

  it('stays valid in the API server cache for ten seconds after its Secret is deleted', async () => {
    const { world, cp1, cp2, old, pass, deleteOldSecret } = aCluster('bootstrap-token');
    expect(bootstrapUser(world, cp1, old)?.name).toBe(`system:bootstrap:${old.slice(0, 6)}`);
    deleteOldSecret();
    expect([cp1, cp2].map((each) => bootstrapUser(world, each, old) !== undefined)).toEqual([true, false]);
    await pass(10);
    expect(bootstrapUser(world, cp1, old)).toBeUndefined();
  });

  it.each([
    ['1.12.11', true],
    ['1.13.9', false],
  ])('has its deleted Secret recreated at boot only before Talos 1.13 (%s: %s)', async (talosVersion, isBack) => {
    const { world, cp2, old, pass, deleteOldSecret } = aCluster('bootstrap-token', { talosVersion, shape: 'legacy' });
    deleteOldSecret();
    beginReboot(world, cp2);
    await pass(90);
    expect(hasBootstrapSecret(world, old)).toBe(isBack);
  });

  it('lets a kubelet obtain a certificate only while the bootstrap token Secret exists', async () => {
    const { world, cp1, w1, apply, pass, deleteOldSecret } = aCluster('bootstrap-token');
    deleteOldSecret();
    w1.kubelet.clientIssuer = undefined;
    restartKubelet(world, w1);
    await pass(30);
    expect(w1.kubelet.clientIssuer).toBeUndefined();
    apply(cp1);
    apply(w1);
    await pass(90);
    expect(w1.kubelet.clientIssuer).toBeDefined();
  });
});

describe('the cluster identity', () => {
  it('splits the discovery member lists but leaves etcd healthy when changed on one node', async () => {
    const { world, cp1, apply, pass } = aCluster('cluster-identity');
    apply(cp1);
    await pass(5);
    expect(world.machines().map((each) => discoveredBy(world, each).length)).toEqual([1, 3, 3, 3]);
    expect(world.etcd.isHealthy(cp1)).toBe(true);
  });

  it.each(['typed', 'legacy'] as const)(
    'partitions a KubeSpan mesh when changed on one node, until try mode rolls back (%s config)',
    async (shape) => {
      const { world, cp3, apply, pass } = aCluster('cluster-identity', { kubeSpan: true, shape });
      apply(cp3, 'TRY');
      await pass(50);
      expect([world.etcd.isHealthy(cp3), peersOf(world, cp3)]).toEqual([false, []]);
      await pass(50);
      expect(world.etcd.isHealthy(cp3)).toBe(true);
      expect(peersOf(world, cp3).map(({ state }) => state)).toEqual(['up', 'up', 'up']);
    },
  );

  it('briefly makes etcd unhealthy in a KubeSpan cluster when changed on every node at once', async () => {
    const { world, cp1, apply, pass } = aCluster('cluster-identity', { kubeSpan: true });
    for (const machine of world.machines()) apply(machine);
    await pass(4);
    expect(world.etcd.isHealthy(cp1)).toBe(false);
    await pass(40);
    expect(world.etcd.isHealthy(cp1)).toBe(true);
  });
});

it('a simulated apid serves again a few seconds after it is restarted', async () => {
  const { world, w1, pass } = aCluster('talos-token');
  restartApid(world, w1);
  expect(w1.apid.state).toBe('restarting');
  await pass(7);
  expect(w1.apid).toMatchObject({ state: 'serving', restarts: 1 });
});
