import { afterAll, beforeAll, expect, it } from 'vitest';
import { inspectStorage } from '../../internal/engine/keys/inspect.ts';
import { rewritten } from '../../internal/rotation/keys/rewritten.ts';
import { planRoute } from '../../internal/rotation/keys/route.ts';
import { IDENTITY } from '../../pkg/machineconfig/index.ts';
import { createEncryptionKey } from '../../pkg/pki/index.ts';
import { createSecrets, DATA_TOOLS } from '../real/data/encrypted-plane.ts';
import { etcdStatus, startStorageSteps } from '../real/data/storage-steps.ts';
import { describeReal } from '../support/real.ts';

const OLD = createEncryptionKey('secretbox', 'key2');
const NEW = { secret: createEncryptionKey('secretbox', 'key2').secret, readKeys: [] };
const BEFORE = [{ resources: ['secrets'], ciphers: [OLD, IDENTITY] }];

describeReal('a rotation in a nearly full etcd', { tools: DATA_TOOLS }, () => {
  const QUOTA = 24 * 1024 ** 2;
  const route = planRoute(BEFORE, {}, NEW);
  let steps: Awaited<ReturnType<typeof startStorageSteps>>;
  let batch = 0;

  async function fillTo(share: number, bytes: number): Promise<void> {
    while ((await etcdStatus(steps.plane)).dbSizeInUse < share * QUOTA)
      await createSecrets(steps.client(), `release-${batch++}`, Math.ceil(QUOTA / 100 / bytes), bytes);
  }

  beforeAll(async () => {
    steps = await startStorageSteps(route, QUOTA);
  });

  afterAll(() => steps?.[Symbol.asyncDispose]());

  it('rewrites every Secret twice without an etcd alarm, starting at 70% of the quota', async () => {
    await fillTo(0.08, 5_000);
    await fillTo(0.7, 100_000);
    const { problem, warnings } = await inspectStorage(await steps.actor(), route);
    expect([problem, warnings]).toEqual([undefined, [expect.stringMatching(/\(7\d%\).*will pause about \d+ times/)]]);

    for (const step of ['Promote', 'PromoteFinalName'] as const) {
      await steps.moveTo(step);
      expect(await steps.follow(rewritten)).toBeUndefined();
    }

    expect(steps.state.effects.filter((kind) => kind === 'compact-etcd').length).toBeGreaterThan(4);
    const { dbSize, errors = [] } = await etcdStatus(steps.plane);
    expect([errors, dbSize < 0.95 * QUOTA]).toEqual([[], true]);
  });

  it('is refused in the plan if etcd uses over 80% of its quota', async () => {
    await fillTo(0.81, 100_000);

    expect((await inspectStorage(await steps.actor(), route)).problem?.reason).toBe('EtcdSpaceLow');
  });
});
