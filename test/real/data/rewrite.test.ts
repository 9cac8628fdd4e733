import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { createSystemClock } from '../../../pkg/clock/index.ts';
import { type Census, countEntries, takeCensus } from '../../../pkg/etcd/index.ts';
import { type KubeClient, type RewriteProgress, resolveResources, rewriteSlice } from '../../../pkg/kube/index.ts';
import { createEncryptionKey } from '../../../pkg/pki/index.ts';
import { type ControlPlane, freePort, startControlPlane } from '../../integration/kube/control-plane.ts';
import { objectsNotUnder, objectsUnder } from '../../support/census.ts';
import { readEtcd } from '../../support/read-etcd.ts';
import { describeReal } from '../../support/real.ts';
import {
  createSecrets,
  DATA_TOOLS,
  etcdOverTls,
  post,
  rulesWith,
  serverWith,
  snapshotOf,
  tool,
  toTheEnd,
} from './encrypted-plane.ts';

const OLD = { provider: 'secretbox', keyName: 'old' };
const NEW = { provider: 'aesgcm', keyName: 'new' };
const WIDGETS = '/apis/example.com/v1/namespaces/default/widgets';
const WEBHOOKS = '/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations';
const PATIENT = { timeout: 120_000, interval: 250 };

// The tests share one etcd and follow one rotation, in order.
describeReal('the rewrite of encrypted objects on a real API server', { tools: DATA_TOOLS }, () => {
  const clock = createSystemClock();
  let plane: ControlPlane;
  let client: KubeClient;
  const census = (): Promise<Census> => takeCensus({ snapshot: () => snapshotOf(plane) });
  const rewrite = (resources: string[]): Promise<RewriteProgress> =>
    toTheEnd((progress) => rewriteSlice(client, { resources, progress, clock, budgetMs: 500 }));

  beforeAll(async () => {
    plane = await startControlPlane({ apiServers: 0 });
    const old = createEncryptionKey('secretbox', 'old');
    {
      await using before = await serverWith(plane, rulesWith([old], ['secrets', '*.example.com']));
      await post(before.client, '/apis/apiextensions.k8s.io/v1/customresourcedefinitions', {
        metadata: { name: 'widgets.example.com' },
        spec: {
          group: 'example.com',
          scope: 'Namespaced',
          names: { kind: 'Widget', plural: 'widgets' },
          versions: [
            {
              name: 'v1',
              served: true,
              storage: true,
              schema: { openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true } },
            },
          ],
        },
      });
      const big = (JSON as unknown as { rawJSON(text: string): object }).rawJSON('9007199254740993');
      const widget = { apiVersion: 'example.com/v1', kind: 'Widget', metadata: { name: 'big' }, big };
      await vi.waitFor(() => post(before.client, WIDGETS, widget), PATIENT);
      await createSecrets(before.client, 'small', 600);
      await createSecrets(before.client, 'large', 6, 900_000);
      const guarded = { metadata: { name: 'guarded', labels: { guarded: 'yes' } }, immutable: true };
      await post(before.client, '/api/v1/namespaces/default/secrets', guarded);
      await before.client.request({
        method: 'DELETE',
        path: '/api/v1/namespaces/default/secrets/small-7',
        doing: 'delete',
      });
    }
    ({ client } = await serverWith(plane, rulesWith([createEncryptionKey('aesgcm', 'new'), old], ['*.*'])));
  });

  afterAll(() => plane?.[Symbol.asyncDispose]());

  it("counts the same number of objects under the old key through etcd's client port as from a snapshot", async () => {
    using etcd = await etcdOverTls(plane);

    const results = [await countEntries(readEtcd(etcd), {}), await takeCensus({ snapshot: () => snapshotOf(plane) })];

    expect(results.map((each) => objectsUnder(each, OLD).count)).toEqual([607, 607]);
  });

  it('reports the object whose update an unreachable webhook blocks, and rewrites the others', async () => {
    await post(client, WEBHOOKS, {
      metadata: { name: 'guard' },
      webhooks: [
        {
          name: 'guard.example.com',
          clientConfig: { url: `https://127.0.0.1:${await freePort()}` },
          objectSelector: { matchLabels: { guarded: 'yes' } },
          rules: [{ apiGroups: [''], apiVersions: ['v1'], resources: ['secrets'], operations: ['UPDATE'] }],
          sideEffects: 'None',
          admissionReviewVersions: ['v1'],
        },
      ],
    });
    const dryRun = (): Promise<unknown> =>
      client.request({
        method: 'PATCH',
        path: '/api/v1/namespaces/default/secrets/guarded',
        query: { dryRun: 'All' },
        body: {},
        contentType: 'application/merge-patch+json',
        doing: 'try',
      });
    await vi.waitFor(() => expect(dryRun()).rejects.toThrow('webhook'), PATIENT);

    const progress = await rewrite(['secrets', 'widgets.example.com', 'absent.example.org']);

    expect(progress).toMatchObject({
      rewritten: 606,
      failures: [{ namespace: 'default', name: 'guarded', message: expect.stringContaining('guard.example.com') }],
    });
    expect(objectsUnder(await census(), OLD)).toEqual({ count: 1, examples: ['/registry/secrets/default/guarded'] });
    await client.request({ method: 'DELETE', path: `${WEBHOOKS}/guard`, doing: 'delete' });
    await vi.waitFor(dryRun, PATIENT);
  });

  it('keeps a 64-bit integer exact', async () => {
    expect(await client.request({ method: 'GET', path: `${WIDGETS}/big`, reply: 'text', doing: 'read' })).toContain(
      '9007199254740993',
    );
  });

  it('encrypts the objects of every resource for *.*, including those that were never encrypted', async () => {
    const resources = await resolveResources(client, ['*.*']);
    expect(objectsNotUnder(await census(), NEW, resources).count).toBeGreaterThan(100);

    const progress = await rewrite(['*.*']);

    const after = await census();
    expect(progress.failures).toEqual([]);
    expect(objectsNotUnder(after, NEW, resources)).toEqual({ count: 0, examples: [] });
    // Every etcd key prefix must use the new key, except allocator ranges and peer leases, which are not API objects.
    expect(
      after.groups.filter(
        ({ keyName, directory }) => keyName !== 'new' && !['', 'ranges', 'peerserverleases'].includes(directory),
      ),
    ).toEqual([]);
  });

  it('names an object that cannot be decrypted', async () => {
    await tool(
      'etcdctl',
      '--endpoints',
      plane.etcdUrl,
      'put',
      '/registry/secrets/default/lost',
      'k8s:enc:secretbox:v1:gone:x',
    );

    await vi.waitFor(async () => {
      expect((await rewrite(['secrets'])).failures).toMatchObject([
        { resource: 'secrets', namespace: 'default', name: 'lost' },
      ]);
    }, PATIENT);
  });
});
