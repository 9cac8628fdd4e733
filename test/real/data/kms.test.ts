import { type ChildProcess, spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { inspectStorage } from '../../../internal/engine/keys/inspect.ts';
import { kmsPluginRuns, kmsUnchanged } from '../../../internal/rotation/keys/kms.ts';
import { rewritten } from '../../../internal/rotation/keys/rewritten.ts';
import { planRoute } from '../../../internal/rotation/keys/route.ts';
import { storageChecked } from '../../../internal/rotation/keys/storage-checked.ts';
import { readSnapshot } from '../../../pkg/etcd/index.ts';
import { readApiServerHealth } from '../../../pkg/kube/index.ts';
import { layoutValues } from '../../../pkg/machineconfig/index.ts';
import { createEncryptionKey } from '../../../pkg/pki/index.ts';
import { freePort } from '../../integration/kube/control-plane.ts';
import { describeReal } from '../../support/real.ts';
import { createSecrets, DATA_TOOLS, encryptionFlag, snapshotOf } from './encrypted-plane.ts';
import { startStorageSteps } from './storage-steps.ts';

// The tests share one etcd and run in order.
describeReal('a real API server with a KMS plugin that keeps its key ID', { tools: DATA_TOOLS, linux: true }, () => {
  const socket = `ichor-${randomUUID()}`;
  const kms = { name: 'aws', endpoint: `unix:///@${socket}`, timeoutSeconds: 30 };
  const routeTo = (target: typeof kms) =>
    planRoute(
      [
        {
          resources: ['secrets'],
          ciphers: [{ provider: 'kms', name: kms.name, endpoint: kms.endpoint, timeout: '30s' }],
        },
      ],
      { kms: target },
      { ...createEncryptionKey('secretbox', 'unused'), readKeys: [] },
    );
  let plugin: ChildProcess;
  let steps: Awaited<ReturnType<typeof startStorageSteps>>;

  async function stored(): Promise<string[]> {
    const entries = await Array.fromAsync(readSnapshot(snapshotOf(steps.plane)));
    return entries.filter(({ key }) => key.includes('/kept-')).map(({ value }) => value.toString('hex'));
  }

  /** Rewrites and verifies, and returns how many of the test's Secrets have other bytes in etcd afterwards. */
  async function changedByRewrite(): Promise<number> {
    const before = await stored();
    expect(await steps.follow(rewritten)).toBeUndefined();
    return (await stored()).filter((value) => !before.includes(value)).length;
  }

  beforeAll(async () => {
    plugin = spawn(process.execPath, [join(import.meta.dirname, '../../e2e/kms-plugin.ts'), socket]);
    steps = await startStorageSteps(routeTo(kms), 2 ** 31);
    await createSecrets(steps.client(), 'kept', 5);
  });

  afterAll(async () => {
    plugin?.kill();
    await steps?.[Symbol.asyncDispose]();
  });

  it('re-encrypts nothing, as the plan and the result say', async () => {
    const { warnings } = await inspectStorage(await steps.actor(), steps.state.route);
    expect(warnings).toEqual([expect.stringContaining('Nothing will be re-encrypted')]);
    await steps.follow(storageChecked);
    steps.state.status.step = 'Promote';

    expect(await changedByRewrite()).toBe(0);

    expect(steps.state.status.rewrite?.done).toBe(0);
    expect(kmsUnchanged(steps.state.status)).toContain('new provider name');
  });

  it('re-encrypts everything under a new provider name with the same socket', async () => {
    steps.state.route = routeTo({ ...kms, name: 'aws-2' });
    await steps.moveTo('Promote');

    expect(await changedByRewrite()).toBe(5);

    expect(steps.state.status.rewrite?.done).toBeGreaterThanOrEqual(5);
    expect(kmsUnchanged(steps.state.status)).toBeUndefined();
  });

  it('would not become ready with a socket file that it cannot see, which Ichor refuses', async () => {
    const { plane, state } = steps;
    const hidden = { name: 'hidden', endpoint: `unix://${plane.directory}/not-mounted.sock`, timeoutSeconds: 1 };
    state.spec = { kms: hidden };
    expect(kmsPluginRuns((await steps.actor()).context)?.message).toContain('cannot see');

    const port = await freePort();
    plane
      .addApiServer([await encryptionFlag(plane.directory, layoutValues(routeTo(hidden)[1]))], port)
      .catch(() => undefined);
    const client = plane.client({ server: `https://127.0.0.1:${port}` });

    await vi.waitFor(async () => expect((await readApiServerHealth(client)).failing).toContain('kms-providers'), {
      timeout: 120_000,
      interval: 1_000,
    });
  });
});
