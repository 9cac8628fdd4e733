import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { describe, expect, it } from 'vitest';
import type { KeyRotationSpec } from '../../../api/v1alpha1/index.ts';
import { storageKeysOf } from '../../../internal/simulator/encryption.ts';
import { etcdDiskOf } from '../../../internal/simulator/etcd-disk.ts';
import {
  addSecrets,
  createMint,
  etcdSnapshot,
  storeConfiguration,
  type World,
} from '../../../internal/simulator/index.ts';
import { findRemnants } from '../../../pkg/etcd/index.ts';
import { aSimulatedCluster, exited } from '../../builders/simulated-cli.ts';
import { KEY_CHECKERS, type Moment, type RunResult, run, type Scenario } from '../harness/index.ts';
import { keyRotation } from '../key-scenarios.ts';

const mint = await createMint(2);
const OLD = { provider: 'secretbox', name: 'key2', secret: mint.bundle().bundle.secretboxEncryptionSecret } as const;
const PURGE: KeyRotationSpec = { keyName: 'next', purgeHistory: true };

/** Runs a rotation, and returns every state that it passed through as `Stage Reason: message`. */
async function rotate(
  scenario: Scenario,
  before: (world: World) => void = () => {},
  watch = (_: Moment, _state: string) => {},
) {
  const states = new Set<string>();
  const watcher = () => ({
    property: 'watch',
    check(moment: Moment) {
      const { stage, reason, message } = moment.operation?.status ?? {};
      states.add(`${stage} ${reason}: ${message}`);
      watch(moment, `${stage} ${reason}: ${message}`);
      return moment.world.etcd.alarms[0];
    },
  });
  const result = await run(scenario, {
    mint,
    checkers: [watcher, ...KEY_CHECKERS],
    async beside(world) {
      addSecrets(world, 3);
      before(world);
    },
  });
  expect(result.violations).toEqual([]);
  return { ...result, states: [...states].join('\n') };
}

/** For each member, the values in its snapshot that the old key opens or that are unencrypted Secrets. */
function remnantsOf({ world }: RunResult): Promise<number[]> {
  const options = { prefix: '/registry/', keys: [OLD], providers: [], encrypted: new Set(['secrets']) };
  const count = async (plane) =>
    (await findRemnants(Readable.from([etcdSnapshot(world, '3.6', plane)]), options)).count;
  return Promise.all(world.planes().map(count));
}

function maintenance({ calls }: RunResult): string[] {
  return calls.filter((call) => /Compact|Defragment/.test(call));
}

describe('the purge of old values from etcd after a key rotation', () => {
  it('is needed: without it, every snapshot holds the Secrets under the old key', async () => {
    const result = await rotate(keyRotation('1+0', { keyName: 'next' }));

    expect(maintenance(result)).toEqual([]);
    expect((await remnantsOf(result))[0]).toBeGreaterThan(3);
  });

  it('compacts, defragments the leader last, and records what it checked', async () => {
    const result = await rotate(keyRotation('3+0', PURGE));

    expect(maintenance(result).join()).toMatch(/^etcd Compact,.*cp2.*,.*cp3.*,.*cp1[^,]*$/);
    expect(await remnantsOf(result)).toEqual([0, 0, 0]);
    expect(result.operation?.status.keyRotation?.evidence?.at(-1)?.message).toMatch(
      /cp1 \(\d+ values\), cp2 .*, cp3 .*0 values open with secretbox:key2/,
    );
  });

  it('waits for the API servers to compact if port 2379 is closed', async () => {
    const result = await rotate({ ...keyRotation('1+0', PURGE), closedPorts: [2379] });

    expect(result.states).toMatch(/Finalizing CompactingEtcd.*waiting up to 12 minutes.*ECONNREFUSED/);
    expect([result.end, await remnantsOf(result)]).toEqual(['done', [0]]);
  });

  it('is blocked if nothing compacts etcd', async () => {
    const result = await rotate({ ...keyRotation('1+0', PURGE), closedPorts: [2379], expect: 'blocked' }, (world) => {
      etcdDiskOf(world).retentionMs = Number.POSITIVE_INFINITY;
    });

    expect(result.states).toContain('have not compacted etcd in 24 minutes');
  });

  it('is blocked while a free database page still holds an unencrypted Secret', async () => {
    const result = await rotate({ ...keyRotation('1+0', PURGE), expect: 'blocked' }, undefined, ({ world }) => {
      const disk = etcdDiskOf(world);
      const plain = { key: '/registry/secrets/a/plain', value: Buffer.from('k8s\0\n\x0c\n\x02v1') };
      if (!disk.files.get('cp1')?.freed.length) disk.files.set('cp1', { bytes: 0, freed: [plain] });
    });

    expect(result.operation?.status).toMatchObject({
      reason: 'PurgeIncomplete',
      message: expect.stringContaining('/registry/secrets/a/plain'),
    });
  });

  it('survives a kill or a lost reply at each of its calls', async () => {
    const scenario = keyRotation('1+0', PURGE);
    const { calls } = await rotate(scenario);
    const indexes = [...calls.keys()].filter((at) => /Compact|Defragment/.test(calls[at]));
    expect(indexes).toHaveLength(2);

    for (const at of indexes) {
      for (const outcome of ['crash-before', 'crash-after', 'refused'] as const) {
        const result = await rotate({ ...scenario, faults: [{ at, outcome }] });
        expect([result.end, result.fired.length, await remnantsOf(result)]).toEqual(['done', 1, [0]]);
      }
    }
  });
});

describe('re-encrypting more objects than etcd has free space for', () => {
  /** Fills `share` of etcd's quota, and adds 100 Secrets whose rewrite needs another 80% of the quota. */
  const filled = (share: number) => (world: World) => {
    addSecrets(world, 100);
    Object.assign(etcdDiskOf(world), {
      quotaBytes: 100_000,
      liveBytes: Math.round(share * 100_000),
      revisionBytes: 800,
    });
  };

  it.each([
    ['compacts etcd', []],
    ['waits for the API servers to compact it', [2379]],
  ])('pauses when etcd is nearly full, and %s', async (_name, closedPorts) => {
    const result = await rotate({ ...keyRotation('1+0', { keyName: 'next' }), closedPorts }, filled(0.55));

    expect(result.states).toMatch(/Rewriting CompactingEtcd: the rewrite is paused: etcd on cp1 uses .* \(8\d%\)/);
    expect([result.end, maintenance(result).length > 0]).toEqual(['done', closedPorts.length === 0]);
  });

  it('does not start if etcd uses over 80% of its quota', async () => {
    const result = await rotate({ ...keyRotation('1+0', {}), expect: 'blocked' }, filled(0.81));

    expect(result.states).toMatch(/Pending EtcdSpaceLow: .*\(81%\).* only below 80%/);
    expect(result.operation?.status.stage).toBe('Pending');
  });

  it('is blocked while live data fills etcd, and resumes when there is room', async () => {
    let isFreed = false;
    const result = await rotate(keyRotation('1+0', { keyName: 'next' }), filled(0.1), ({ world }, state) => {
      isFreed ||= state.includes('EtcdSpaceLow');
      if (state.startsWith('Issuing') || isFreed) etcdDiskOf(world).liveBytes = isFreed ? 10_000 : 90_000;
    });

    expect(result.states).toMatch(/Rewriting EtcdSpaceLow.*even after compaction and defragmentation/);
    expect(result.end).toBe('done');
  });
});

describe('the plan of a key rotation', () => {
  const withApiServerArgs = async (args: string) => {
    const cluster = await aSimulatedCluster(mint, 1);
    const [plane] = cluster.world.planes();
    const config = plane.config.replace(/^cluster:\n( +)/m, `cluster:\n$1apiServer: {extraArgs: ${args}}\n$1`);
    storeConfiguration(cluster.world, plane, config, { staged: false });
    await cluster.sleep(120_000);
    return cluster;
  };

  it.each([
    ['{etcd-prefix: /prod}', 'not in etcd under /prod/, which is their --etcd-prefix'],
    ['{etcd-servers-overrides: "/secrets#https://a"}', '--etcd-servers-overrides on cp1 keeps secrets'],
  ])('refuses an API server with incompatible extraArgs: %s', async (args, message) => {
    const { ichor } = await withApiServerArgs(args);

    expect(exited(await ichor('cluster rotate-key --dry-run'), 'refused')).toContain(message);
  });

  it('accepts a separate etcd for an unencrypted resource, and warns about options that have no effect', async () => {
    const { ichor } = await withApiServerArgs('{etcd-servers-overrides: "/events#https://a"}');

    const text = exited(
      await ichor('cluster rotate-key --dry-run --resources configmap --retain-keys 1 --key-name key2'),
    );

    expect(text).toMatch(/configmap matches no resource.*No old key is retained/s);
    expect(text).toContain('keeps the old values (see --purge-history)');
  });
});

describe('an etcd object encrypted with a key that the API servers do not have', () => {
  it('is listed in a rotation plan, and is repaired by ichor etcd reencrypt if Ichor holds that key as a retired key', async () => {
    const { ichor, world, sleep, path } = await aSimulatedCluster(mint, 1);
    const retired = { ...OLD, secret: Buffer.alloc(32, 9).toString('base64') };
    const keys = [{ ...retired, retiredAt: '2026-01-01T00:00:00Z', operation: 'earlier' }];
    mkdirSync(join(path, 'documents'), { mode: 0o700 });
    writeFileSync(join(path, 'documents', 'retired-keys.yaml'), JSON.stringify({ keys }), { mode: 0o600 });
    addSecrets(world, 1, retired);
    addSecrets(world, 1, { ...OLD, secret: 'unknown' });

    expect(exited(await ichor('cluster rotate-key --dry-run'), 'refused')).toMatch(
      /a retired key secretbox:key2 that the API servers no longer have: \/registry\/secrets\/default\/secret-3.*ichor etcd reencrypt/s,
    );
    expect(exited(await ichor('etcd reencrypt --dry-run'), 'check-failed')).toContain('Would re-encrypt');
    expect(
      exited(await ichor('etcd reencrypt'), 'check-failed')
        .trim()
        .split('\n'),
    ).toEqual([
      'Re-encrypted /registry/secrets/default/secret-3 from the retired secretbox:key2 to secretbox:key2',
      'Cannot re-encrypt /registry/secrets/default/secret-4 from secretbox:key2: no key that Ichor has opens it',
    ]);
    world.kubernetes.storage.atRest.delete('/registry/secrets/default/secret-4');
    await sleep(60_000);
    expect(exited(await ichor('cluster rotate-key --dry-run'))).toContain('accept all 5 configs');
  });

  it('blocks the start of a rotation', async () => {
    const { states, operation } = await rotate({ ...keyRotation('1+0', {}), expect: 'blocked' }, (world) =>
      addSecrets(world, 1, { ...OLD, secret: 'unknown' }),
    );

    expect(states).toMatch(/Pending ObjectUnreadable: .*neither the API servers nor Ichor has: .*default\/secret-3/);
    expect(operation?.status.stage).toBe('Pending');
  });

  it('does not block a rotation that adds the key that the object needs', async () => {
    const scenario = keyRotation('1+0', { keyName: 'next' });
    const [key] = storageKeysOf((await rotate(scenario)).world.planes()[0].config);

    const result = await run(scenario, { mint, checkers: [], beside: async (world) => addSecrets(world, 1, key) });

    expect([key.name, result.end]).toEqual(['next', 'done']);
  });

  it('blocks a key rotation with ObjectUnreadable if the object is written during Finalizing', async () => {
    let isWritten = false;
    const result = await run(
      { ...keyRotation('1+0', {}), expect: 'blocked' },
      {
        mint,
        checkers: [
          () => ({
            property: 'a late write',
            check({ world, operation }) {
              if (isWritten || operation?.status.keyRotation?.step !== 'RemoveTemporaryName') return undefined;
              addSecrets(world, 1, { ...OLD, secret: OLD.secret.expose() });
              isWritten = true;
              return undefined;
            },
          }),
        ],
      },
    );

    expect(result.operation?.status).toMatchObject({
      stage: 'Finalizing',
      reason: 'ObjectUnreadable',
      message: expect.stringMatching(/retired key secretbox:key2.*default\/secret-\d/),
    });
  });
});
