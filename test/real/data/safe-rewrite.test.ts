import { once } from 'node:events';
import { createServer } from 'node:https';
import { json } from 'node:stream/consumers';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { inspectStorage } from '../../../internal/engine/keys/inspect.ts';
import { purged } from '../../../internal/rotation/keys/purged.ts';
import { rewritten } from '../../../internal/rotation/keys/rewritten.ts';
import { planRoute } from '../../../internal/rotation/keys/route.ts';
import { storageChecked } from '../../../internal/rotation/keys/storage-checked.ts';
import { findRemnants } from '../../../pkg/etcd/index.ts';
import { type KubeClient, listAll, resolveResources } from '../../../pkg/kube/index.ts';
import { resourcePath } from '../../../pkg/kube/stored/stored-resources.ts';
import { IDENTITY } from '../../../pkg/machineconfig/index.ts';
import { createEncryptionKey, issueLeaf, toPkcs8 } from '../../../pkg/pki/index.ts';
import { describeReal } from '../../support/real.ts';
import { createSecrets, DATA_TOOLS, post, snapshotOf } from './encrypted-plane.ts';
import { startStorageSteps } from './storage-steps.ts';

const OLD = createEncryptionKey('secretbox', 'key2');
const NEW = { secret: createEncryptionKey('secretbox', 'key2').secret, readKeys: [] };
const BEFORE = [{ resources: ['secrets'], ciphers: [OLD, IDENTITY] }];
const PATIENT = { timeout: 120_000, interval: 250 };
const CRDS = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions';
const WEBHOOKS = '/apis/admissionregistration.k8s.io/v1/mutatingwebhookconfigurations';
const SECRETS = '/api/v1/namespaces/default/secrets';

type Steps = Awaited<ReturnType<typeof startStorageSteps>>;

function patch(client: KubeClient, path: string, body: object, query = {}) {
  return client.request({
    method: 'PATCH',
    path,
    query,
    body,
    contentType: 'application/merge-patch+json',
    doing: 'patch',
  });
}

/** Returns a CRD version whose spec has only these fields. */
function version(name: string, fields: string[], storage = false, served = true) {
  const spec = { type: 'object', properties: Object.fromEntries(fields.map((field) => [field, { type: 'string' }])) };
  return { name, served, storage, schema: { openAPIV3Schema: { type: 'object', properties: { spec } } } };
}

/** Creates a CRD, and an object named `one` in its first version, with the fields `retention` and `size`. */
async function define(client: KubeClient, kind: string, versions: ReturnType<typeof version>[], conversion?: object) {
  const plural = `${kind.toLowerCase()}s`;
  await post(client, CRDS, {
    metadata: { name: `${plural}.example.com` },
    spec: { group: 'example.com', scope: 'Cluster', names: { kind, plural }, versions, conversion },
  });
  const apiVersion = `example.com/${versions[0].name}`;
  const object = { apiVersion, kind, metadata: { name: 'one' }, spec: { retention: 'forever', size: '1' } };
  await vi.waitFor(() => post(client, `/apis/${apiVersion}/${plural}`, object), PATIENT);
}

/**
 * Serves three webhooks: /label labels Secrets, /sly does so except in dry runs, and /convert loses data in conversion.
 */
async function serveWebhooks({ plane }: Steps) {
  const ca = plane.kubernetesCa;
  const leaf = await issueLeaf(ca, {
    subject: { cn: 'hook' },
    usages: ['server'],
    ips: ['127.0.0.1'],
    now: Date.now(),
  });
  const server = createServer({ cert: leaf.certificate.pem, key: toPkcs8(leaf.key).expose() }, async (call, reply) => {
    const { request, ...review } = await json(call);
    const change = [{ op: 'add', path: '/metadata/labels/seen', value: 'yes' }];
    const isChanged = call.url.startsWith('/label') || !request.dryRun;
    const response = call.url.startsWith('/convert')
      ? {
          result: { status: 'Success' },
          convertedObjects: request.objects.map((each) => ({
            ...each,
            apiVersion: request.desiredAPIVersion,
            spec: { size: each.spec?.size },
          })),
        }
      : { allowed: true, ...(isChanged && { patchType: 'JSONPatch', patch: btoa(JSON.stringify(change)) }) };
    reply.setHeader('content-type', 'application/json');
    reply.end(JSON.stringify({ ...review, response: { uid: request.uid, ...response } }));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const at = (path: string) => ({
    url: `https://127.0.0.1:${server.address().port}/${path}`,
    caBundle: btoa(ca.certificate.pem),
  });
  return { at, close: () => server.close() };
}

/**
 * Reads all objects except those that the API server updates by itself, such as Leases. Custom resources are read in
 * the version in which they were created.
 */
async function everyObject(client: KubeClient): Promise<Record<string, object>> {
  const objects = {};
  for (const resource of await resolveResources(client, ['*.*'])) {
    if (['leases', 'events', 'endpoints', 'endpointslices'].includes(resource.plural)) continue;
    const version = resource.group === 'example.com' ? 'v1beta1' : resource.version;
    const { items } = await listAll(client, { path: resourcePath({ ...resource, version }), doing: 'list' });
    for (const {
      metadata: { resourceVersion: _, ...metadata },
      ...rest
    } of items)
      objects[`${resource.name}/${metadata.namespace ?? ''}/${metadata.name}`] = { metadata, ...rest };
  }
  return objects;
}

// The tests follow one rotation, in order.
describeReal('a key rotation for all resources (*.*) with custom resources and webhooks', { tools: DATA_TOOLS }, () => {
  const route = planRoute(BEFORE, { resources: ['*.*'], keyName: 'next' }, NEW);
  const [full, small] = [['retention', 'size'], ['size']];
  let steps: Steps;
  let hooks: Awaited<ReturnType<typeof serveWebhooks>>;
  let original: Record<string, object>;
  const failures = () => steps.state.status.rewrite.failed.map(({ object, message }) => `${object}: ${message}`).sort();

  async function admit(name: string): Promise<void> {
    await post(steps.client(), WEBHOOKS, {
      metadata: { name },
      webhooks: [
        {
          name: `${name}.example.com`,
          clientConfig: hooks.at(name),
          objectSelector: { matchLabels: { hook: name } },
          rules: [{ apiGroups: [''], apiVersions: ['*'], resources: ['secrets'], operations: ['UPDATE'] }],
          sideEffects: 'NoneOnDryRun',
          admissionReviewVersions: ['v1'],
        },
      ],
    });
  }

  beforeAll(async () => {
    steps = await startStorageSteps(route, 2 * 1024 ** 3);
    steps.state.spec = { resources: ['*.*'], purgeHistory: true };
    hooks = await serveWebhooks(steps);
    const client = steps.client();
    const webhook = { clientConfig: hooks.at('convert'), conversionReviewVersions: ['v1'] };
    await define(client, 'Pruned', [version('v1beta1', full, true), version('v1', small)]);
    await define(client, 'Converted', [version('v1beta1', full, true), version('v1', full)], {
      strategy: 'Webhook',
      webhook,
    });
    await define(client, 'Moved', [version('v1beta1', full, true), version('v1', small)]);
    await patch(client, `${CRDS}/moveds.example.com`, {
      spec: { versions: [version('v1beta1', full), version('v1', small, true)] },
    });
    await createSecrets(client, 'plain', 20);
    for (const [name, hook] of [
      ['labelled', 'label'],
      ['sly-1', 'sly'],
      ['sly-2', 'sly'],
    ])
      await post(client, SECRETS, { metadata: { name, labels: { hook } } });
    await post(client, '/api/v1/namespaces/default/services', {
      metadata: { name: 'web' },
      spec: { ports: [{ port: 80 }] },
    });
    const pod = { spec: { containers: [{ name: 'a', image: 'a' }] } };
    await post(client, '/api/v1/namespaces/default/pods', { metadata: { name: 'web' }, ...pod });
    await post(client, '/api/v1/nodes', { metadata: { name: 'w1' } });
    await post(client, '/apis/apps/v1/namespaces/default/deployments', {
      metadata: { name: 'web' },
      spec: { selector: { matchLabels: { a: 'b' } }, template: { metadata: { labels: { a: 'b' } }, ...pod } },
    });
    await admit('label');
    await admit('sly');
    const dryRun = () => patch(client, `${SECRETS}/labelled`, {}, { dryRun: 'All' });
    await vi.waitFor(async () => expect((await dryRun()).metadata.labels.seen).toBe('yes'), PATIENT);
  });

  afterAll(async () => {
    hooks?.close();
    await steps?.[Symbol.asyncDispose]();
  });

  it('is refused while a storage version is not served', async () => {
    const path = `${CRDS}/pruneds.example.com`;
    const serve = (served: boolean) =>
      patch(steps.client(), path, {
        spec: { versions: [version('v1beta1', full, true, served), version('v1', small)] },
      });
    await serve(false);

    await vi.waitFor(async () => {
      const { problem } = await inspectStorage(await steps.actor(), route);
      expect(problem?.message).toContain('pruneds.example.com: its storage version v1beta1 is not served');
    }, PATIENT);
    await serve(true);
  });

  it('names in the plan every object that it could not rewrite unchanged, and no other', async () => {
    const { problem, warnings, blocking } = await vi.waitFor(async () => {
      const findings = await inspectStorage(await steps.actor(), route);
      expect(findings.problem).toBeUndefined();
      return findings;
    }, PATIENT);

    expect([problem, ...warnings.join().split(/(?<=in place\.|;) (?=\S+\/\S+:)/)]).toEqual([
      undefined,
      expect.stringMatching(/^2 objects cannot be rewritten unchanged/),
      'moveds.example.com/one: storing it as v1 would change spec.retention in v1beta1;',
      'secrets/default/labelled: an update would change metadata.labels.seen (mutating admission: label, sly)',
    ]);
    expect(blocking).toEqual(warnings);
    expect(await steps.follow(storageChecked)).toBeUndefined();
  });

  it('accepts a webhook whose empty caBundle raises its generation in an update', async () => {
    const client = steps.client();
    const clientConfig = { ...hooks.at('label'), caBundle: '' };
    const webhooks = [
      { name: 'empty.example.com', clientConfig, sideEffects: 'None', admissionReviewVersions: ['v1'] },
    ];
    await post(client, WEBHOOKS, { metadata: { name: 'empty' }, webhooks });
    expect((await patch(client, `${WEBHOOKS}/empty`, {}, { dryRun: 'All' })).metadata.generation).toBe(2);

    const { warnings } = await inspectStorage(await steps.actor(), route);

    expect(warnings.join()).toMatch(/^2 objects cannot be rewritten unchanged/);
    await client.request({ method: 'DELETE', path: `${WEBHOOKS}/empty`, doing: 'delete' });
  });

  it('stops if a webhook changes objects only outside dry runs, and lists the objects that changed', async () => {
    await steps.moveTo('Promote');
    original = await everyObject(steps.client());

    expect(await steps.follow(rewritten)).toMatchObject({
      reason: 'ObjectChanged',
      message: expect.stringMatching(/^secrets\/default\/sly-\d: the update changed metadata.labels.seen/),
    });

    const now = await everyObject(steps.client());
    const changed = Object.keys(original).filter(
      (name) => JSON.stringify(now[name]) !== JSON.stringify(original[name]),
    );
    expect(changed.length).toBeGreaterThan(0);
    for (const name of changed) {
      expect(steps.state.status.evidence[0].message).toContain(`${name}: the update changed`);
      original[name] = now[name];
    }
  });

  it('is blocked by the objects that it cannot rewrite unchanged, and changes no other object', async () => {
    const client = steps.client();
    await client.request({ method: 'DELETE', path: `${WEBHOOKS}/sly`, doing: 'delete' });
    delete original['mutatingwebhookconfigurations.admissionregistration.k8s.io//sly'];
    steps.state.generation += 1;

    expect(await steps.follow(rewritten)).toMatchObject({ reason: 'MigrationFailed' });

    expect(failures().map((each) => each.split(':')[0])).toEqual([
      'moveds.example.com/one',
      'secrets/default/labelled',
    ]);
    expect(Object.keys(original).length).toBeGreaterThan(200);
    expect(await everyObject(client)).toMatchObject(original);
    expect(original['converteds.example.com//one'].spec).toEqual({ retention: 'forever', size: '1' });
  });

  it('completes once the blocking objects are fixed, and leaves no unencrypted value or value under the old key in etcd', async () => {
    const client = steps.client();
    await patch(client, `${SECRETS}/labelled`, {});
    await patch(client, '/apis/example.com/v1/moveds/one', {});
    steps.state.generation += 1;
    expect(await steps.follow(rewritten)).toBeUndefined();
    const search = { prefix: '/registry/', keys: [OLD], providers: [], encrypted: new Set(['clusterroles']) };
    expect((await findRemnants(snapshotOf(steps.plane), search)).count).toBeGreaterThan(70);

    expect(await steps.follow(purged)).toBeUndefined();

    expect(steps.state.status.evidence.at(-1).message).toMatch(
      /0 values open with secretbox:key2.*0 values of secrets, \*\.\*/,
    );
    const bytes = Buffer.concat(await Array.fromAsync(snapshotOf(steps.plane)));
    expect(
      ['k8s:enc:secretbox:v1:key2:', 'forever', '\x12\x0bClusterRole'].filter((text) => bytes.includes(text)),
    ).toEqual([]);
  });
});
