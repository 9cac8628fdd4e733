import { generateX25519Identity, identityToRecipient } from 'age-encryption';
import { describe, expect, it } from 'vitest';
import { labelledForm } from '../../../internal/operations/export/inventory.ts';
import { CLUSTER } from '../journeys/controller/management.ts';
import { anOwnCluster, exported, ROTATE } from './own-cluster.ts';

describe('a rotation of the encryption key by a controller in its own cluster', () => {
  it('announces the wait, exits with 5 there, and continues after the printed command', async () => {
    const cluster = await anOwnCluster();
    const before = cluster.writer();
    const plan = await cluster.ichor('cluster rotate --only etcd-encryption --dry-run');
    expect(plan).toMatchObject({ code: 0, stdout: expect.stringMatching(/waits\s+before\s+Issuing/) });
    // An export from before the rotation lacks the new key.
    expect((await cluster.ichor('cluster bundle-export --to early.yaml')).code).toBe(0);

    const stopped = await cluster.ichor(ROTATE);

    expect(stopped).toMatchObject({ code: 5, stdout: expect.stringContaining('ichor cluster bundle-export') });
    await cluster.wait(240_000);
    const [{ status }] = await cluster.operations.list();
    expect(status).toMatchObject({ phase: 'Paused', stage: 'Accepting', reason: 'AwaitingExport' });
    expect(status.advice).toContain('spec.export.recipients');
    expect(cluster.writer()).toBe(before);
    expect((await cluster.ichor('operation explain')).stdout).toContain('ichor cluster bundle-export');

    const [, printed] = /^\s*ichor (cluster bundle-export.*)$/m.exec(status.advice);
    expect((await cluster.run(printed)).code).toBe(0);

    expect(await cluster.ichor(ROTATE)).toMatchObject({ code: 0 });
    expect(cluster.writer()).not.toBe(before);
  });
});

describe("a policy for the controller's own cluster", () => {
  it.each(['before', 'during'])(
    'keeps its export through a key rotation if a second one, made %s it, also asks for one',
    async (when) => {
      const cluster = await anOwnCluster();
      const other = { recipients: [await identityToRecipient(await generateX25519Identity())] };
      const wait = async () => {
        await cluster.rotateKey({ awaitApproval: true });
        await cluster.until('key', 'WaitingApproval');
      };
      if (when === 'during') await wait();
      await cluster.policy({ export: exported, talosToken: { interval: '30d' } });
      await cluster.wait(20_000);
      const spec = { clusters: { names: [CLUSTER.name] }, export: other, bootstrapToken: { interval: '30d' } };
      await cluster.policies.create('second', { spec });
      const readers = async () => (await cluster.revisions()).map(({ sealed }) => labelledForm(sealed).recipients);
      const seen = new Set(await readers());
      if (when === 'before') await wait();

      for (let look = 0; look < 30; look += 1) {
        await cluster.wait(4_000);
        for (const each of await readers()) seen.add(each);
        const { conditions } = (await cluster.policies.get('second')).status;
        expect(conditions.find(({ type }) => type === 'Ready').message).toContain('export of the policy keys');
      }

      expect(seen.size).toBe(1);
    },
  );

  it("rotates the key although a second policy's export is refused", async () => {
    const cluster = await anOwnCluster();
    await cluster.policy({ export: exported, etcdEncryption: {} });
    await cluster.wait(20_000);
    const spec = { clusters: { names: [CLUSTER.name] }, export: exported, talosToken: { interval: '30d' } };
    await cluster.policies.create('second', { spec });
    await cluster.wait(20_000);

    await cluster.policies.patch('keys', { spec: { etcdEncryption: { provider: 'aescbc' } } });
    await cluster.wait(180_000);

    expect([await cluster.rotated(), (await cluster.ready()).status]).toEqual([['etcdEncryption'], 'True']);
  });
});
