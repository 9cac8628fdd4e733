import { once } from 'node:events';
import { readFile, writeFile } from 'node:fs/promises';
import { get } from 'node:http';
import { type ClientHttp2Session, connect } from 'node:http2';
import { join } from 'node:path';
import { Code, ConnectError } from '@connectrpc/connect';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { createConnections } from '../../internal/engine/connections.ts';
import { startLab } from '../../internal/lab/lab.ts';
import { createDirectoryFleet } from '../../internal/operations/fleet/directory.ts';
import { credentialFiles } from '../../internal/operations/handoff/credential-files.ts';
import { settingsOf } from '../../internal/operations/request.ts';
import { createLocalAccess } from '../../internal/server/access/local.ts';
import { startServer } from '../../internal/server/server.ts';
import { type EmbeddedStore, openEmbeddedStore } from '../../internal/store/index.ts';
import { readLeaks } from '../../internal/store/leaked-secrets.ts';
import { createSilentLogger } from '../../internal/telemetry/index.ts';
import { createSystemClock } from '../../pkg/clock/index.ts';
import { AbortedSchema } from '../../proto/generated/ichor/v1/operation_pb.ts';
import { PointOfNoReturnSchema } from '../../proto/generated/ichor/v1/plan_pb.ts';
import { aFolder } from '../builders/cli.ts';
import { anOperation } from '../builders/rotation.ts';
import { type Api, apiClient, callEveryRoute } from '../support/api-client.ts';
import { describeReal } from '../support/real.ts';

const stack = new AsyncDisposableStack();
const access = createLocalAccess('operator');
const { token } = access;
const cluster = 'lab';
const PATIENT = { timeout: 300_000, interval: 200 };
let store: EmbeddedStore;
let url: string;
let api: Api;

beforeAll(async () => {
  const uiDirectory = stack.use(aFolder()).path;
  await writeFile(join(uiDirectory, 'index.html'), '<meta nonce="__CSP_NONCE__">');
  const directory = join(uiDirectory, cluster);
  stack.use(await startLab({ directory, controlPlanes: 1, workers: 0, bootSeconds: 1, talosVersion: '1.14.1' }));
  store = await openEmbeddedStore({ directory });
  const clock = createSystemClock();
  const ports = { store, clock, connections: createConnections() };
  const log = createSilentLogger();
  const { signal } = new AbortController();
  const fleet = stack.use(
    createDirectoryFleet({
      ports,
      log,
      signal,
      files: credentialFiles(directory),
      settings: settingsOf({ settleMs: 1_000 }),
    }),
  );
  const server = stack.use(
    await startServer({ ...ports, address: { port: 0 }, fleet, access, log, version: '1.2.3', uiDirectory }),
  );
  url = `http://127.0.0.1:${server.port}`;
  api = apiClient(url, { token });
});

afterAll(() => stack.disposeAsync());

function post(method: string, body: object, headers: Record<string, string> = {}): Promise<Response> {
  return fetch(`${url}/ichor.v1.RotationService/${method}`, {
    method: 'POST',
    headers: { 'Content-Type': 'application/json', Authorization: `Bearer ${token}`, ...headers },
    body: JSON.stringify(body),
  });
}

/** Stores an operation in the given stage, without a process that runs it. */
async function storeOperation(name: string, stage: 'Accepting' | 'Dropping'): Promise<AsyncDisposable> {
  const { spec, status } = anOperation({ stage });
  await store.updateOperation(await store.createOperation({ name, spec }), { status });
  return { [Symbol.asyncDispose]: async () => void (await store.deleteOperation(name)) };
}

describeReal('the local server', { loopback: true }, () => {
  it('serves JSON and gRPC on one port', async () => {
    const session = { user: 'operator', store: 'directory', version: '1.2.3' };

    expect(await (await post('GetSession', {})).json()).toEqual(session);
    expect(await apiClient(url, { token, grpc: true }).getSession({})).toMatchObject(session);
  });

  it.each([undefined, 'wrong'])('refuses every route if the bearer token is %s', async (given) => {
    const codes = await callEveryRoute(apiClient(url, { token: given }), { cluster, name: 'x' });

    expect(new Set(Object.values(codes))).toEqual(new Set(['Unauthenticated']));
  });

  describe('with requests whose body never ends', () => {
    /** Sends a request whose body never ends. Resolves with the response status, or `reset` if the stream is reset. */
    function unfinished(session: ClientHttp2Session, headers: object = {}): Promise<unknown> {
      const path = '/ichor.v1.RotationService/GetSession';
      const stream = session.request({
        ':method': 'POST',
        ':path': path,
        'content-type': 'application/json',
        ...headers,
      });
      stream.write('{');
      return new Promise((resolve) => {
        stream.on('response', (response) => resolve(response[':status'])).on('error', () => resolve('reset'));
      });
    }
    function open(): ClientHttp2Session {
      const session = connect(url);
      onTestFinished(() => session.destroy());
      return session;
    }

    it.each([{}, { authorization: 'Bearer wrong' }])('returns 401 at once if not signed in: %j', async (headers) => {
      expect(await unfinished(open(), headers)).toBe(401);
    });

    it('limits concurrent token reviews, and still serves a user who has signed in', async () => {
      await api.getSession({});
      const { authenticate } = access;
      const reviewed = Promise.withResolvers<void>();
      const spy = vi.spyOn(access, 'authenticate').mockImplementation(async (given) => {
        if (given !== token) await reviewed.promise;
        return authenticate(given);
      });
      onTestFinished(() => spy.mockRestore());
      const session = open();

      const replies = Array.from({ length: 100 }, (_, index) =>
        unfinished(session, { authorization: `Bearer ${index}` }),
      );
      expect(await replies.at(-1)).toBe('reset');
      expect(spy.mock.calls.length).toBeLessThanOrEqual(64);
      expect(await api.getSession({})).toMatchObject({ user: 'operator' });
      reviewed.resolve();
      await Promise.all(replies);
      await expect.poll(() => unfinished(session), PATIENT).toBe(401);
    });

    it('limits concurrent requests per user, and frees their slots when the client disconnects', async () => {
      await api.getSession({});
      const session = open();

      const replies = Array.from({ length: 65 }, () => unfinished(session, { authorization: `Bearer ${token}` }));
      expect(await replies.at(-1)).toBe('reset');
      session.destroy();
      await vi.waitFor(() => api.getSession({}), PATIENT);
    });
  });

  it('refuses a request whose Origin or Host header names another site', async () => {
    expect((await post('GetSession', {}, { Origin: url })).status).toBe(200);
    for (const Origin of ['http://127.0.0.1:1', 'null'])
      expect((await post('GetSession', {}, { Origin })).status).toBe(403);
    for (const Host of ['localhost.example.com', 'localhost:99999']) {
      const [response] = await once(get(url, { headers: { Host } }), 'response');
      expect(response.resume().statusCode).toBe(403);
    }
  });

  it('serves the UI under a strict Content Security Policy, and serves no other file', async () => {
    const response = await fetch(`${url}/clusters/-/lab`);
    const [, nonce] = (await response.text()).split('"');

    expect(response.headers.get('Content-Security-Policy')).toContain(
      `frame-ancestors 'none'; script-src 'self'; style-src 'self' 'nonce-${nonce}';`,
    );
    expect(await (await fetch(url)).text()).not.toContain(nonce);
    expect((await fetch(`${url}/lab/secrets.yaml`)).status).toBe(404);
  });

  it.each([
    ['invalid_argument', 'unknown target "ectd"', { caTargets: ['ectd'] }],
    ['invalid_argument', 'caTarget', { caTarget: ['etcd'] }],
    ['invalid_argument', 'cannot rotate both', { caTargets: ['etcd'], keyTargets: ['service-account'] }],
    ['invalid_argument', 'cannot be combined', { caTargets: ['etcd'], targets: ['talos-token'] }],
    ['invalid_argument', 'compromised requires targets', { compromised: true }],
    [
      'failed_precondition',
      'not among the approved nodes',
      { targets: ['talos-token'], compromised: true, approvedNodes: [{ name: 'cp1', address: '192.0.2.1' }] },
    ],
    ['not_found', 'cluster other not found', { cluster: 'other' }],
    ['resource_exhausted', '65536', { cluster: 'x'.repeat(70_000) }],
  ])('rejects a bad CreateOperation request with code %s and the message "%s"', async (code, message, body) => {
    expect(await (await post('CreateOperation', { cluster, ...body })).json()).toEqual({
      code,
      message: expect.stringContaining(message),
    });
    expect(await store.listOperations()).toEqual([]);
  });

  it('limits open streams, and frees the slots of clients that leave', async () => {
    await using _operation = await storeOperation('watched', 'Accepting');
    const [first, second] = [new AbortController(), new AbortController()];
    const watch = ({ signal }: AbortController) =>
      api.watchOperation({ cluster, name: 'watched' }, { signal })[Symbol.asyncIterator]().next();
    await Promise.all(Array.from({ length: 16 }, () => watch(first)));

    await expect(watch(second)).rejects.toThrow('Too many open streams: the limit is 16 per user');
    first.abort();
    await expect.poll(async () => (await watch(second)).value.operation.state, PATIENT).toBe('Stopped');
    second.abort();
  });
});

describeReal("the server's API for operations", { loopback: true }, () => {
  it('plans a rotation of the Talos and Kubernetes CAs if the request names no targets', async () => {
    const { caTargets, plan } = await api.planOperation({ cluster });

    expect(caTargets).toEqual(['talos', 'kubernetes']);
    expect(plan).toMatchObject({ maxReboots: 0, pointOfNoReturn: { stage: 'Issuing' } });
    expect(plan?.warnings.at(-1)).toContain('will still hold the old keys');
    expect(plan?.downtimeSeconds).toBeGreaterThan(0);
  });

  it('says in a plan which reboots are certain', async () => {
    const { plan } = await api.planOperation({ cluster, caTargets: ['etcd'] });

    expect(plan?.stages.map(({ rebootsText }) => rebootsText)).toEqual([
      'reboot one at a time: cp1',
      'reboot one at a time: cp1 (skipped for a node that already serves the new certificate)',
      'reboot one at a time: cp1',
      '',
    ]);
  });

  it('rotates the etcd encryption key and returns a report of the operation', async () => {
    const request = { cluster, keyTargets: ['etcd-encryption'] };
    expect(await api.planOperation(request)).toMatchObject({
      caTargets: [],
      keyTargets: ['etcd-encryption'],
      plan: { blocker: '' },
    });
    const target = { cluster, name: (await api.createOperation(request)).operation?.name ?? '' };
    await expect(api.getCredentials(target)).rejects.toThrow('does not replace the talosconfig');
    await expect.poll(() => store.lockOwner(), PATIENT).toBeUndefined();

    const { report } = JSON.parse((await api.getReport(target)).json);
    const { materials } = (await api.getCluster({ cluster })).cluster ?? {};
    const { result } = (await api.getOperation(target)).operation ?? {};
    await api.deleteOperation(target);

    const fingerprint = expect.stringMatching(/^[0-9a-f]{64}$/);
    expect(report.replaced).toEqual([{ target: 'etcd-encryption', old: fingerprint, new: fingerprint }]);
    expect(report.replaced[0].old).not.toBe(report.replaced[0].new);
    expect(report.objectsRewritten).toBeGreaterThan(0);
    expect(report.checks).not.toEqual([]);
    expect(materials?.map(({ fingerprint }) => fingerprint)).toEqual(Array(9).fill(fingerprint));
    expect(result?.secrets[4]).toMatchObject({ target: 'etcd-encryption', result: 'refused' });
    expect(materials?.[4]).toMatchObject({ fingerprint: report.replaced[0].new, createdAt: expect.anything() });
  });

  it('refuses to delete an operation past the point of no return, and names its stage', async () => {
    await using _operation = await storeOperation('late', 'Dropping');

    const error = ConnectError.from(
      await api.deleteOperation({ cluster, name: 'late' }).catch((cause: unknown) => cause),
    );

    expect(error.code).toBe(Code.FailedPrecondition);
    expect(error.findDetails(PointOfNoReturnSchema)).toMatchObject([{ stage: 'Dropping' }]);
  });

  it("drops an operation's finding and advice from the cluster as soon as the operation is gone", async () => {
    const read = async () => (await api.getCluster({ cluster })).cluster;
    const named = expect.objectContaining({ operation: 'gone' });
    {
      await using _operation = await storeOperation('gone', 'Accepting');
      await expect.poll(async () => (await read()).findings, PATIENT).toContainEqual(named);
    }

    const { findings, next } = await read();

    expect(findings).not.toContainEqual(named);
    expect(next).toBeUndefined();
  });

  it('refuses to hand out new credentials before the nodes trust them', async () => {
    await using _operation = await storeOperation('early', 'Accepting');

    await expect(api.getCredentials({ cluster, name: 'early' })).rejects.toThrow(
      'in stage Accepting, not AwaitingCredentials',
    );
    await expect(api.acknowledgeCredentials({ cluster, name: 'early' })).rejects.toThrow('in stage Accepting');
  });

  it('starts only one of two rotations that are requested at once, and aborts the rotation when its operation is deleted', async () => {
    const secrets = await readFile(join(store.directory, 'secrets.yaml'), 'utf8');
    const started = await Promise.allSettled([1, 2].map(() => api.createOperation({ cluster, caTargets: ['talos'] })));
    expect(started.map(({ status }) => status).sort()).toEqual(['fulfilled', 'rejected']);
    const target = { cluster, name: (await api.listOperations({ cluster })).operations[0]?.name ?? '' };
    await expect.poll(async () => (await api.getOperation(target)).operation?.state, PATIENT).toBe('ActionRequired');

    await expect(api.acknowledgeCredentials({ ...target, handoffToken: 'talos=0' })).rejects.toThrow('does not belong');
    const audit = vi.spyOn(store, 'appendAudit').mockRejectedValue(new Error('disk full'));
    await expect(api.getCredentials(target)).rejects.toMatchObject({ code: Code.Internal });
    audit.mockRestore();
    const record = await readFile(join(store.directory, 'rotation.yaml'), 'utf8');
    const keys = [...(secrets + record).matchAll(/(?:key|secret): (\S{40,})/g)].map(([, key]) => key ?? '');
    expect(keys.length).toBeGreaterThanOrEqual(7);
    expect((await api.getOperation(target)).resource?.yaml).toContain('stage: AwaitingCredentials');
    for (const reply of await Promise.all([
      post('GetCredentials', target),
      post('GetOperation', target),
      post('GetCluster', { cluster }),
    ])) {
      const text = await reply.text();
      expect([reply.status, text.includes('PRIVATE KEY'), keys.some((key) => text.includes(key))]).toEqual([
        200,
        false,
        false,
      ]);
    }

    await api.deleteOperation(target);
    await expect.poll(() => store.lockOwner(), PATIENT).toBeUndefined();
    expect(await store.listOperations()).toEqual([]);
    expect(await readFile(join(store.directory, 'secrets.yaml'), 'utf8')).toBe(secrets);
    // A refused request of another test declares a leak, which an abort does not end.
    const leaked = (await readLeaks(store)).map((each) => each.target);
    const gone = await api.getOperation(target).catch(ConnectError.from);
    expect(gone.code).toBe(Code.NotFound);
    expect(gone.findDetails(AbortedSchema)).toMatchObject([{ discarded: ['talos'], replaced: [], leaked }]);
    const unknown = await api.getOperation({ cluster, name: 'other' }).catch(ConnectError.from);
    expect([unknown.code, unknown.details]).toEqual([Code.NotFound, []]);
  });
});
