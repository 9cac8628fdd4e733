import { type ChildProcess, spawn } from 'node:child_process';
import { hash, randomUUID } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import type { KeyRotationSpec } from '../../../api/v1alpha1/index.ts';
import { keyedResources } from '../../../internal/rotation/keys/resources.ts';
import { isRemoval, POSITIONS, planRoute } from '../../../internal/rotation/keys/route.ts';
import { createSystemClock } from '../../../pkg/clock/index.ts';
import { takeCensus } from '../../../pkg/etcd/index.ts';
import { type KubeClient, readApiServerHealth, readServerMetrics, rewriteSlice } from '../../../pkg/kube/index.ts';
import { type EncryptionLayout, layoutValues } from '../../../pkg/machineconfig/index.ts';
import { createEncryptionKey } from '../../../pkg/pki/index.ts';
import { createSecrets, DATA_TOOLS, encryptionFlag, snapshotOf, toTheEnd } from '../../real/data/encrypted-plane.ts';
import { describeReal } from '../../support/real.ts';
import { type ApiServer, type ControlPlane, startControlPlane } from '../kube/control-plane.ts';

const PATIENCE = { timeout: 180_000, interval: 3_000 };

// The tests share one etcd and run in order.
describeReal('a real API server with the KMS v2 configs that Ichor plans', { tools: DATA_TOOLS, linux: true }, () => {
  const plugins = new Map<string, ChildProcess>();
  let layout: EncryptionLayout = [{ resources: ['secrets'], ciphers: [createEncryptionKey('secretbox', 'key2')] }];
  let plane: ControlPlane;
  let server: ApiServer | undefined;
  let client: KubeClient;

  async function load(next: EncryptionLayout): Promise<void> {
    await server?.process.stop('SIGKILL');
    const flag = await encryptionFlag(plane.directory, layoutValues(next));
    server = await plane.addApiServer([flag]);
    client = plane.client({ server: server.url });
    layout = next;
    expect((await readServerMetrics(client)).configHash).toBe(
      hash('sha256', await readFile(flag.replace(/^.*?=/, ''))),
    );
  }

  /** Rewrites all encrypted objects, and returns how many Secrets are stored under each key. */
  async function rewrite(): Promise<string[]> {
    const options = { resources: keyedResources(layout), clock: createSystemClock() };
    expect((await toTheEnd((progress) => rewriteSlice(client, { ...options, progress }))).failures).toEqual([]);
    const { groups } = await takeCensus({ snapshot: () => snapshotOf(plane) });
    return groups
      .filter(({ directory }) => directory === 'secrets')
      .map(({ count, keyName, kmsKeyId = '' }) => `${count} ${keyName}${kmsKeyId.slice(-2)}`);
  }

  /** Rotates the key. It skips the Add step, which only prepares other API servers, because there is just one. */
  async function rotate(spec: KeyRotationSpec): Promise<string[]> {
    const route = planRoute(layout, spec, { ...createEncryptionKey('secretbox', 'new'), readKeys: [] });
    for (const [index, next] of [...route.entries()].slice(POSITIONS.indexOf('Promote'))) {
      if (isRemoval(POSITIONS[index])) await rewrite();
      await load(next);
    }
    return rewrite();
  }

  function startPlugin(name: string): KeyRotationSpec['kms'] {
    const socket = `ichor-${randomUUID()}`;
    plugins.set(name, spawn(process.execPath, [join(import.meta.dirname, '../../e2e/kms-plugin.ts'), socket]));
    return { name, endpoint: `unix:///@${socket}`, timeoutSeconds: 10 };
  }

  beforeAll(async () => {
    plane = await startControlPlane({ apiServers: 0 });
    await load(layout);
    await createSecrets(client, 'kept', 5);
  });

  afterAll(async () => {
    for (const plugin of plugins.values()) plugin.kill();
    await plane?.[Symbol.asyncDispose]();
  });

  it('moves the resources of two encryption rules to one KMS plugin', async () => {
    expect(await rotate({ kms: startPlugin('first'), resources: ['configmaps'] })).toEqual(['5 first-1']);
  });

  it("moves objects to the plugin's new key ID without a restart", async () => {
    plugins.get('first')?.kill('SIGHUP');
    await vi.waitFor(async () => expect(await rewrite()).toEqual(['5 first-2']), PATIENCE);
  });

  it('moves to another plugin, and back to a local key', async () => {
    expect(await rotate({ kms: startPlugin('second') })).toEqual(['5 second-1']);
    expect(await rotate({ provider: 'secretbox' })).toEqual(['5 key2']);
  });

  it('is not ready while a KMS plugin is down, even if that plugin is used only for decryption', async () => {
    const [, added = []] = planRoute(
      layout,
      { kms: startPlugin('third') },
      { ...createEncryptionKey('secretbox', 'new'), readKeys: [] },
    );
    await load(added);
    plugins.get('third')?.kill();
    await vi.waitFor(
      async () =>
        expect((await readApiServerHealth(client, { deadlineMs: 90_000 })).failing).toContain('kms-providers'),
      PATIENCE,
    );
  });
});
