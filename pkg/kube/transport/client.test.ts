import { createServer } from 'node:net';
import { describe, expect, it } from 'vitest';
import { aCa, aLeaf } from '../../../test/builders/certificates.ts';
import { aStatus, startKubeServer } from '../../../test/builders/kube-server.ts';
import { createManualClock } from '../../../test/builders/manual-clock.ts';
import { Secret } from '../../pki/index.ts';
import { createKubeClient, type KubeError, type KubeRequest, pathOf } from '../index.ts';

const READ: KubeRequest = { method: 'GET', path: '/api/v1/nodes', doing: 'list the nodes' };
const WRITE: KubeRequest = {
  method: 'POST',
  path: '/api/v1/namespaces',
  body: { metadata: { name: 'x' } },
  contentType: 'application/json',
  doing: 'create the namespace x',
};

async function failureOf(call: Promise<unknown>): Promise<KubeError> {
  return await call.then(
    () => {
      throw new Error('the call succeeded');
    },
    (error: KubeError) => error,
  );
}

/** A loopback TCP server that accepts connections and sends nothing, unless `onConnection` does. */
async function aSilentServer(onConnection: (socket: import('node:net').Socket) => void = () => undefined) {
  const server = createServer((socket) => {
    socket.on('error', () => undefined);
    onConnection(socket);
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const address = server.address();
  const port = typeof address === 'object' && address !== null ? address.port : 0;
  return { url: `https://127.0.0.1:${port}`, close: () => server.close() };
}

describe('a client of one API server', () => {
  it('sends the given body and content type, and returns the reply with its unknown fields', async () => {
    await using server = await startKubeServer({
      answer: () => ({ json: { metadata: { name: 'x' }, surprise: [1] } }),
    });

    const made = await server.client().request(WRITE);

    expect(made).toEqual({ metadata: { name: 'x' }, surprise: [1] });
    expect(server.seen).toMatchObject([
      {
        method: 'POST',
        path: '/api/v1/namespaces',
        headers: { 'content-type': 'application/json', accept: 'application/json', 'user-agent': 'ichor' },
        body: { metadata: { name: 'x' } },
      },
    ]);
  });

  it.each([
    ['/api/v1/nodes', false],
    ['/api/v1/namespaces', false],
    ['/api/v1/namespaces/a/', false],
    ['/api/v1/namespaces/a/configmaps', false],
    ['/api/v1/namespaces/a/configmaps/', false],
    ['/api/v1/namespaces/a/configmaps/?b', false],
    ['/api/v1/namespaces/a/configmaps/b/..', false],
    ['/api/v1/namespaces//configmaps', false],
    ['/apis/apps/v1/deployments', false],
    ['/apis/apps/v1/namespaces/a/deployments', false],
    ['/api/v1/nodes/a', true],
    ['/api/v1/namespaces/a', true],
    ['/api/v1/namespaces/a/configmaps/b', true],
    ['/apis/apps/v1/namespaces/a/deployments/b', true],
    ['/apis/storage.k8s.io/v1/csinodes/a', true],
  ])('sends a DELETE of %s only if it names an object: %s', async (path, isSent) => {
    await using server = await startKubeServer({ answer: () => ({ json: {} }) });

    const outcome = await server.client().request({ method: 'DELETE', path, doing: 'delete' }).catch(String);

    expect(outcome).toEqual(isSent ? {} : expect.stringContaining('a DELETE must name one object'));
    expect(server.seen).toHaveLength(Number(isSent));
  });

  it('reuses one connection for consecutive calls', async () => {
    await using server = await startKubeServer({ answer: () => ({ json: {} }) });
    const client = server.client();

    for (let call = 0; call < 5; call += 1) await client.request(READ);

    expect(server.connections()).toBe(1);
  });

  it('serves concurrent calls without exceeding maxConnections', async () => {
    await using server = await startKubeServer({ answer: () => ({ json: {} }) });
    const client = server.client({ maxConnections: 3 });

    await Promise.all(Array.from({ length: 40 }, () => client.request(READ)));

    expect([server.seen.length, server.connections()]).toEqual([40, 3]);
  });

  it('opens a new connection for each call with `fresh`, and closes it afterwards', async () => {
    await using server = await startKubeServer({ answer: () => ({ json: {} }) });
    const client = server.client();
    await client.request(READ);

    await client.request({ ...READ, fresh: true });
    await client.request({ ...READ, fresh: true });

    expect(server.connections()).toBe(3);
    await expect.poll(() => server.open()).toBe(1);
  });

  it('sends a bearer token', async () => {
    await using server = await startKubeServer({ answer: () => ({ json: {} }) });

    await server.client({ credentials: { kind: 'token', token: Secret.of('bearer-token', 'abc') } }).request(READ);

    expect(server.seen[0]?.headers.authorization).toBe('Bearer abc');
  });

  it('asks the credential plugin on every call, because only the plugin knows when credentials expire', async () => {
    await using server = await startKubeServer({ answer: () => ({ json: {} }) });
    let given = 0;
    const client = server.client({
      credentials: {
        kind: 'plugin',
        name: 'cloud login',
        resolve: async () => {
          given += 1;
          return { token: Secret.of('bearer-token', `t${given}`) };
        },
      },
    });

    await client.request(READ);
    await client.request(READ);

    const tokens = server.seen.map((request) => request.headers.authorization);
    expect(new Set(tokens).size).toBe(2);
  });

  it('names the credential plugin that failed', async () => {
    await using server = await startKubeServer({ answer: () => ({ json: {} }) });
    const resolve = async () => {
      throw new Error('aws: not found');
    };
    const client = server.client({ credentials: { kind: 'plugin', name: 'user "me" of ~/.kube/config', resolve } });

    const error = await failureOf(client.request(WRITE));

    expect(error).toMatchObject({ kind: 'unauthorized', outcome: 'not-done' });
    expect(error.message).toContain('could not get credentials from user "me" of ~/.kube/config');
    expect(error.message).toContain('aws: not found');
  });

  it('starts the default deadline after a login that may prompt, and reports a rejection to the plugin', async () => {
    await using server = await startKubeServer({ answer: () => ({ status: 401, json: {} }) });
    const clock = createManualClock();
    const login = clock.sleep(600_000).then(() => ({}));
    const seen: string[] = [];
    const plugin = { name: 'login', mayPrompt: true, resolve: () => login, onRejected: () => seen.push('rejected') };
    const client = server.client({
      clock,
      credentials: { kind: 'plugin', ...plugin },
      onCall: (peer) => void seen.push(peer),
    });

    const [error] = await Promise.all([failureOf(client.request(READ)), clock.advance(600_000)]);

    expect([error.status, ...seen]).toEqual([401, `the Kubernetes API at ${server.url}`, 'rejected']);
  });

  it('does not wait for a credential plugin beyond the deadline of the call', async () => {
    await using server = await startKubeServer({ answer: () => ({ json: {} }) });
    const client = server.client({
      credentials: { kind: 'plugin', name: 'cloud login', resolve: () => new Promise(() => undefined) },
    });

    const error = await failureOf(client.request({ ...WRITE, deadlineMs: 50 }));

    expect(error).toMatchObject({ kind: 'timeout', outcome: 'not-done' });
  });

  it.each(['http://10.0.0.1:6443', 'https://10.0.0.1:6443/path', '10.0.0.1:6443', 'https://me@10.0.0.1'])(
    'refuses a server URL that is not of the form https://host:port (%s)',
    async (server) => {
      const { certificate } = await aCa('kubernetes');

      expect(() => createKubeClient({ server, trust: [certificate], credentials: { kind: 'anonymous' } })).toThrow(
        `an API server is given as https://host:port, not as "${server}"`,
      );
    },
  );

  it('cannot be created without a CA to verify the server', () => {
    expect(() =>
      createKubeClient({ server: 'https://10.0.0.1:6443', trust: [], credentials: { kind: 'anonymous' } }),
    ).toThrow('no CA was given to verify https://10.0.0.1:6443 with');
  });

  it('escapes path segments, and rejects an empty or ".." segment', () => {
    expect(pathOf('api', 'v1', 'nodes', 'a/../b?c')).toBe('/api/v1/nodes/a%2F..%2Fb%3Fc');
    expect(() => pathOf('api', 'v1', 'nodes', '')).toThrow('a path cannot have the part ""');
    expect(() => pathOf('api', '..')).toThrow('a path cannot have the part ".."');
  });
});

describe('a Kubernetes API call', () => {
  it('fails with outcome not-done if the connection is refused', async () => {
    const nobody = await aSilentServer();
    nobody.close();
    const { certificate } = await aCa('kubernetes');
    const client = createKubeClient({ server: nobody.url, trust: [certificate], credentials: { kind: 'anonymous' } });

    const error = await failureOf(client.request(WRITE));

    expect(error).toMatchObject({ kind: 'unreachable', outcome: 'not-done', transient: true, server: nobody.url });
    expect(error.message).toMatch(/^unreachable: could not create the namespace x on https:.*ECONNREFUSED/);
  });

  it('fails with outcome unknown and is not retried if the connection breaks after a write was sent', async () => {
    await using server = await startKubeServer({ answer: () => (response) => response.destroy() });

    const error = await failureOf(server.client().request(WRITE));

    expect(error).toMatchObject({ kind: 'unreachable', outcome: 'unknown' });
    expect(server.seen).toHaveLength(1);
  });

  it('fails with outcome not-done if the connection breaks during a read or a dry run', async () => {
    await using server = await startKubeServer({ answer: () => (response) => response.destroy() });
    const client = server.client();

    const read = await failureOf(client.request(READ));
    const dryRun = await failureOf(client.request({ ...WRITE, query: { dryRun: 'All' } }));

    expect([read.outcome, dryRun.outcome]).toEqual(['not-done', 'not-done']);
  });

  it('fails with outcome unknown if the reply to a write is truncated', async () => {
    await using server = await startKubeServer({
      answer: () => (response) => {
        response.writeHead(201, { 'content-length': '100' });
        response.write('{"metadata"', () => response.destroy());
      },
    });

    expect(await failureOf(server.client().request(WRITE))).toMatchObject({ kind: 'unreachable', outcome: 'unknown' });
  });

  it('times out with outcome unknown if a write gets no reply, and its connection is not reused', async () => {
    await using server = await startKubeServer({
      answer: (request) => (request.method === 'POST' ? () => undefined : { json: {} }),
    });
    const clock = createManualClock();
    const client = server.client({ clock });
    const failure = failureOf(client.request({ ...WRITE, deadlineMs: 50 }));
    await expect.poll(() => server.seen.length).toBe(1);

    await clock.advance(50);
    const error = await failure;
    await client.request(READ);

    expect(error).toMatchObject({ kind: 'timeout', outcome: 'unknown', transient: true });
    expect(error.message).toContain('not finished within 50 ms, while waiting for the reply');
    expect(server.seen.map((request) => request.connection)).toEqual([1, 2]);
  });

  it('times out with outcome not-done if all connections stay busy until the deadline', async () => {
    await using server = await startKubeServer({ answer: () => () => undefined });
    const clock = createManualClock();
    const client = server.client({ maxConnections: 1, clock });
    const first = failureOf(client.request({ ...WRITE, deadlineMs: 300 }));
    const second = failureOf(client.request({ ...WRITE, deadlineMs: 100 }));
    await expect.poll(() => server.seen.length).toBe(1);

    await clock.advance(300);

    expect(await second).toMatchObject({ kind: 'timeout', outcome: 'not-done' });
    expect((await first).outcome).toBe('unknown');
    expect(server.seen).toHaveLength(1);
  });

  it('times out with outcome not-done if the server accepts TCP but never answers the TLS handshake', async () => {
    const clock = createManualClock();
    const frozen = await aSilentServer((socket) => socket.once('data', () => clock.advance(50)));
    const { certificate } = await aCa('kubernetes');
    const client = createKubeClient({
      server: frozen.url,
      trust: [certificate],
      credentials: { kind: 'anonymous' },
      connectDeadlineMs: 50,
      clock,
    });

    const error = await failureOf(client.request(WRITE));
    frozen.close();

    expect(error).toMatchObject({ kind: 'timeout', outcome: 'not-done' });
    expect(error.found).toBe('the TLS handshake did not complete within 50 ms');
  });

  it('fails with outcome not-done if the connection closes before the TLS handshake completes', async () => {
    const closing = await aSilentServer((socket) => socket.destroy());
    const { certificate } = await aCa('kubernetes');
    const client = createKubeClient({ server: closing.url, trust: [certificate], credentials: { kind: 'anonymous' } });

    const error = await failureOf(client.request(WRITE));
    closing.close();

    expect(error).toMatchObject({ kind: 'unreachable', outcome: 'not-done' });
  });

  it('fails with unexpected-reply if the server does not speak TLS', async () => {
    const plain = await aSilentServer((socket) => socket.write('HTTP/1.1 400 Bad Request\r\n\r\n'));
    const { certificate } = await aCa('kubernetes');
    const client = createKubeClient({ server: plain.url, trust: [certificate], credentials: { kind: 'anonymous' } });

    const error = await failureOf(client.request(WRITE));
    plain.close();

    expect(error).toMatchObject({ kind: 'unexpected-reply', outcome: 'not-done', transient: false });
  });

  it('is cancelled at once and closes its connection when the caller aborts', async () => {
    await using server = await startKubeServer({ answer: () => () => undefined });
    const stop = new AbortController();

    const call = failureOf(server.client().request({ ...WRITE, signal: stop.signal }));
    await expect.poll(() => server.seen.length).toBe(1);
    stop.abort();

    expect(await call).toMatchObject({ kind: 'cancelled', outcome: 'unknown', transient: false });
    await expect.poll(() => server.open()).toBe(0);
  });

  it('is not sent if its signal is already aborted', async () => {
    await using server = await startKubeServer({ answer: () => ({ json: {} }) });

    const error = await failureOf(server.client().request({ ...WRITE, signal: AbortSignal.abort() }));

    expect(error).toMatchObject({ kind: 'cancelled', outcome: 'not-done' });
    expect(server.seen).toHaveLength(0);
  });

  it('is cancelled when the client is closed', async () => {
    await using server = await startKubeServer({ answer: () => () => undefined });
    const client = server.client();

    const call = failureOf(client.request(WRITE));
    await expect.poll(() => server.seen.length).toBe(1);
    client.close();

    expect(await call).toMatchObject({ kind: 'cancelled', outcome: 'unknown' });
    expect(await failureOf(client.request(READ))).toMatchObject({ kind: 'cancelled' });
  });

  it('fails with too-large if the reply exceeds maxReplyBytes', async () => {
    await using server = await startKubeServer({ answer: () => ({ json: { data: 'x'.repeat(5_000_000) } }) });

    const error = await failureOf(server.client().request({ ...READ, maxReplyBytes: 100_000 }));

    expect(error).toMatchObject({ kind: 'too-large', outcome: 'not-done' });
    expect(error.found).toBe('the reply is larger than 100000 bytes');
  });

  it('accepts a reply of 8 MB', async () => {
    await using server = await startKubeServer({ answer: () => ({ json: { data: 'x'.repeat(8_000_000) } }) });

    const reply = await server.client().request<{ data: string }>(READ);

    expect(reply.data).toHaveLength(8_000_000);
  });

  it('fails with outcome unknown if a write gets status 200 with a body that is not JSON', async () => {
    await using server = await startKubeServer({ answer: () => (response) => response.end('<html>') });

    expect(await failureOf(server.client().request(WRITE))).toMatchObject({
      kind: 'unexpected-reply',
      outcome: 'unknown',
      status: 200,
    });
  });

  it('never includes the bearer token in its error', async () => {
    await using server = await startKubeServer({ answer: () => aStatus(401, 'Unauthorized', 'Unauthorized') });
    const token = Secret.of('bearer-token', 'very-secret-token');

    const error = await failureOf(server.client({ credentials: { kind: 'token', token } }).request(READ));

    expect(JSON.stringify(error) + error.stack).not.toContain('very-secret-token');
  });
});

describe('a Kubernetes client that connects over mutual TLS', () => {
  it('is accepted if the server trusts the issuing CA', async () => {
    const clients = await aCa('kubernetes', { now: Date.now() });
    await using server = await startKubeServer({ answer: () => ({ json: {} }), onlyClientsOf: clients });
    const admin = await aLeaf(clients, { now: Date.now() });

    await server.client({ credentials: { kind: 'certificate', ...admin } }).request(READ);

    expect(server.seen).toHaveLength(1);
  });

  it('presents the current certificate from its credential plugin on each new connection', async () => {
    const clients = await aCa('kubernetes', { now: Date.now() });
    await using server = await startKubeServer({ answer: () => ({ json: {} }), onlyClientsOf: clients });
    const leaf = await aLeaf(clients, { now: Date.now() });
    const admin = { certificatePem: leaf.certificate.pem, key: leaf.key };
    const given = [admin, {}, admin];
    const resolve = async () => given[0] ?? {};
    const client = server.client({ credentials: { kind: 'plugin', name: 'cloud login', resolve } });

    const seen: unknown[] = [];
    for (; given.length > 0; given.shift())
      seen.push(await client.request({ ...READ, fresh: true }).catch((error: KubeError) => error.kind));

    expect(seen).toEqual([{}, 'untrusted-client', {}]);
  });

  it('fails with untrusted-client and outcome not-done if a client certificate is required but not configured', async () => {
    const clients = await aCa('kubernetes', { now: Date.now() });
    await using server = await startKubeServer({ answer: () => ({ json: {} }), onlyClientsOf: clients });

    const error = await failureOf(server.client().request(WRITE));

    expect(error).toMatchObject({ kind: 'untrusted-client', outcome: 'not-done', transient: false });
    expect(error.found).toContain('the server rejected the client certificate');
  });

  it('can use an Ed25519 key with the PEM label that Talos writes', async () => {
    const clients = await aCa('talos', { now: Date.now() });
    await using server = await startKubeServer({ answer: () => ({ json: {} }), onlyClientsOf: clients });
    const admin = await aLeaf(clients, { now: Date.now() });

    await server.client({ credentials: { kind: 'certificate', ...admin } }).request(READ);

    expect(admin.key.expose()).toContain('BEGIN ED25519 PRIVATE KEY');
    expect(server.seen).toHaveLength(1);
  });
});
