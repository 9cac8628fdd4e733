import { describe, expect, it } from 'vitest';
import { aCaCluster } from './sample/ca-cluster.ts';

// Imported dynamically, so that the module above has already replaced parts of Ichor.
const { TARGETS } = await import('../../api/v1alpha1/index.ts');
const { secretsInBundle, secretsInConfig } = await import('../../internal/engine/leaks/held.ts');
const { shapeFor } = await import('../../internal/simulator/configuration.ts');
const { upgrade } = await import('./ports/upgrade.ts');
const { TALOS_MINORS, talosHas } = await import('../../pkg/machineconfig/index.ts');
const { exited } = await import('./sample/cli-cluster.ts');

const UNATTENDED = '--yes --follow --settle 1s';
const KEYS = ['etcd-encryption', 'service-account'];
const SEVEN = TARGETS.filter((target) => !KEYS.includes(target));

const VERSIONS = [
  ...Array.from({ length: TALOS_MINORS.known - TALOS_MINORS.oldest + 1 }, (_, at) => `1.${TALOS_MINORS.oldest + at}.0`),
  '1.15.0-beta.1',
];

/** A 1+1 cluster of installed nodes that have booted from disk, with the configs that its version generates. */
async function anInstalledCluster(talosVersion) {
  const cluster = await aCaCluster(1, { workers: 1, talosVersion, shape: shapeFor(talosVersion) });
  for (const machine of cluster.world.machines()) Object.assign(machine, { hardware: { hidesState: true }, boot: 2 });
  return cluster;
}

/** The targets for which some node still has the original secret. */
function unrotated({ world }) {
  const first = secretsInBundle(world.bundle).map(({ fingerprint }) => fingerprint);
  const held = world.machines().flatMap(({ name, config }) => secretsInConfig(config, name));
  return TARGETS.filter((target) => held.some((each) => each.target === target && first.includes(each.fingerprint)));
}

describe.each(VERSIONS)('Talos %s', (version) => {
  it('completes a rotation of every target that the version table lists as supported', async () => {
    const cluster = await anInstalledCluster(version);

    if (talosHas(version, 'kubernetesDocuments')) {
      exited(await cluster.run(`cluster rotate --all ${UNATTENDED}`));
      expect(unrotated(cluster)).toEqual([]);
    } else {
      exited(await cluster.run(`cluster rotate --only ${SEVEN.join()} ${UNATTENDED}`));
      exited(await cluster.run(`cluster rotate --only etcd-encryption ${UNATTENDED}`), 'refused');
      exited(await cluster.run(`cluster rotate --only service-account --compromised ${UNATTENDED}`));
      expect(unrotated(cluster)).toEqual(['etcd-encryption']);
    }
    exited(await cluster.run(`cluster status`));
  });
});

describe('a leak on Talos 1.13', () => {
  it('is resolved by rotating all secrets but the two keys, upgrading Talos, and then rotating the keys', async () => {
    const cluster = await anInstalledCluster('1.13.9');
    const check = () => cluster.run('cluster status --check --expiry-days 0');
    const refusal = await cluster.run(`cluster rotate --all --compromised ${UNATTENDED}`);
    exited(refusal, 'refused');
    expect(refusal.stderr).toContain(`--only ${SEVEN.join()}`);

    const summary = exited(await cluster.run(`cluster rotate --only ${SEVEN.join()} --compromised ${UNATTENDED}`));

    expect(summary).toMatch(/Not rotated: .*etcd-encryption/);
    const before = await check();
    expect(before.code).not.toBe(0);
    expect(before.stdout + before.stderr).toMatch(/leaked etcd-encryption, service-account[\s\S]*Talos 1\.14/);

    for (const machine of cluster.world.machines()) {
      upgrade(cluster.world, machine, '1.14.1');
      await cluster.sleep(420_000);
    }
    const upgraded = await check();
    expect(upgraded.code).not.toBe(0);
    const advised = /cluster rotate --only \S+ --compromised/.exec(upgraded.stdout + upgraded.stderr)?.[0];
    expect(advised).toBe(`cluster rotate --only ${KEYS.join()} --compromised`);

    exited(await cluster.run(`${advised} ${UNATTENDED}`));

    expect(unrotated(cluster)).toEqual([]);
    expect(exited(await check())).not.toContain('leaked');
  });
});

describe('a rotation of talos-token on Talos 1.13', () => {
  it('reports the deadline for a worker whose drain is blocked once the control plane has the new token', async () => {
    const cluster = await aCaCluster(1, { workers: 1, talosVersion: '1.13.9', shape: 'legacy' });
    const { clock, kubernetes } = cluster.world;
    const [cp1] = cluster.world.machines();
    const stop = new AbortController();
    const fill = () => {
      if (cp1.boot === 1) return clock.schedule(100, fill);
      for (const each of kubernetes.workloads.deployments) each.minAvailable = each.replicas;
      return clock.schedule(900_000, () => stop.abort());
    };
    fill();

    const { stdout } = await cluster.ichor('cluster rotate --only talos-token --yes', undefined, stop.signal);

    expect(stdout).toMatch(/blocked.*No control plane accepts the Talos token of w1: .*within 12 hours/);
    expect(stdout).toContain('--skip-workload');
  });
});
