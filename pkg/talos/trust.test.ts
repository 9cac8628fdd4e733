import { createServer, type Server } from 'node:net';
import { createServer as createTlsServer } from 'node:tls';
import { afterEach, describe, expect, it } from 'vitest';
import { aClient, aServerLeaf, aTalosCa, aTalosServer } from '../../test/builders/talos-server.ts';
import { proveRefused } from '../../test/support/prove-refused.ts';
import { type CertificateAndKey, issueLeaf, toPkcs8 } from '../pki/index.ts';
import { isClockError, isWrongNameError } from './errors.ts';
import { createTalosMachine, probeTls, TalosError, type TlsProbeOptions } from './index.ts';
import { clockFailure } from './transport/connection.ts';
import { TransportFailure } from './transport/failure.ts';

const DAY_MS = 24 * 60 * 60 * 1000;

/** A deadline that no test is meant to reach. */
const PATIENCE_MS = 120_000;
const opened: { close(): void }[] = [];
afterEach(() => {
  for (const item of opened.splice(0)) item.close();
});

type Trust = readonly CertificateAndKey[];

async function call(
  where: { readonly address: string; readonly port: number },
  who: { readonly trust: Trust; readonly credentials: CertificateAndKey },
  deadlineMs = PATIENCE_MS,
): Promise<TalosError | string> {
  const machine = createTalosMachine({
    name: 'cp1',
    address: where.address,
    port: where.port,
    trust: who.trust.map((ca) => ca.certificate),
    credentials: who.credentials,
  });
  opened.push(machine);
  try {
    return (await machine.version({ deadlineMs })).tag;
  } catch (error) {
    if (error instanceof TalosError) return error;
    throw error;
  }
}

async function aMachine(options: Parameters<typeof aTalosServer>[0] = {}) {
  const server = await aTalosServer(options);
  opened.push(server);
  return server;
}

function listen(server: Server): Promise<number> {
  opened.push(server);
  return new Promise((resolve) => {
    server.listen(0, '127.0.0.1', () => {
      const address = server.address();
      resolve(typeof address === 'object' && address !== null ? address.port : 0);
    });
  });
}

/** Probes a local port with a client certificate from `ca`, trusting only that CA. */
async function aProbe(port: number, ca: CertificateAndKey, overrides: Partial<TlsProbeOptions> = {}) {
  return await probeTls({
    host: '127.0.0.1',
    port,
    trust: [ca.certificate],
    credentials: await aClient(ca),
    timeoutMs: PATIENCE_MS,
    ...overrides,
  });
}

describe('a Talos client during a rotation between CAs with the same subject', () => {
  it.each(['old first', 'new first'])('accepts a leaf of either CA if it trusts both, %s', async (order) => {
    const [old, incoming] = [await aTalosCa(), await aTalosCa()];
    const trust = order === 'old first' ? [old, incoming] : [incoming, old];
    const onOld = await aMachine({ cas: [old, incoming] });
    const onNew = await aMachine({ cas: [incoming, old] });
    const [asOld, asNew] = [await aClient(old), await aClient(incoming)];

    const seen = await Promise.all([
      call(onOld, { trust, credentials: asOld }),
      call(onOld, { trust, credentials: asNew }),
      call(onNew, { trust, credentials: asOld }),
      call(onNew, { trust, credentials: asNew }),
    ]);

    expect(seen).toEqual(['v1.14.1', 'v1.14.1', 'v1.14.1', 'v1.14.1']);
  });

  it('rejects a server certificate from the untrusted CA, and names that certificate and the trusted CA', async () => {
    const [old, incoming] = [await aTalosCa(), await aTalosCa()];
    const leaf = await aServerLeaf(incoming);
    const machine = await aMachine({ cas: [incoming, old], served: leaf });

    const error = await call(machine, { trust: [old], credentials: await aClient(old) });

    expect(error).toMatchObject({ kind: 'untrusted-server', outcome: 'not-done', machine: 'cp1', call: 'Version' });
    expect(String(error)).toContain(leaf.certificate.fingerprint);
    expect(String(error)).toContain(old.certificate.fingerprint);
    expect(machine.received).toEqual([]);
  });

  it('verifies the server against its own CA list, even if a previous client used the same credentials with different CAs', async () => {
    const [old, incoming] = [await aTalosCa(), await aTalosCa()];
    const machine = await aMachine({ cas: [incoming] });
    const credentials = await aClient(incoming);

    const seen = [];
    for (const trust of [[incoming], [old], [incoming, old], [old]])
      seen.push(await call(machine, { trust, credentials }));

    const refused = expect.objectContaining({ kind: 'untrusted-server' });
    expect(seen).toEqual(['v1.14.1', refused, 'v1.14.1', refused]);
  });

  it('sends no request to a node that rejects the client certificate', async () => {
    const [old, incoming] = [await aTalosCa(), await aTalosCa()];
    const machine = await aMachine({ cas: [incoming] });

    const error = await call(machine, { trust: [incoming], credentials: await aClient(old) });

    // Expect `unreachable`: the Node.js test server omits the TLS alert that gives `untrusted-client` on real Talos.
    expect(error).toMatchObject({ kind: 'unreachable', outcome: 'not-done' });
    expect(String(error)).toContain('rejected the client certificate');
    expect(machine.received).toEqual([]);
  });

  it('recognizes a missing client certificate from the TLS alert of the node', async () => {
    const ca = await aTalosCa();
    const machine = await aMachine({ cas: [ca] });

    const probe = await probeTls({
      host: '127.0.0.1',
      port: machine.port,
      trust: [ca.certificate],
      timeoutMs: PATIENCE_MS,
    });

    expect(probe).toMatchObject({ verdict: 'untrusted-client', reason: 'no-certificate' });
  });
});

describe('certificate validity errors', () => {
  it('an expired server certificate is reported with its expiry date', async () => {
    const ca = await aTalosCa(Date.now() - 3 * DAY_MS);
    const served = await aServerLeaf(ca, { now: Date.now() - 2 * DAY_MS, validityMs: DAY_MS });

    const error = await call(await aMachine({ cas: [ca], served }), { trust: [ca], credentials: await aClient(ca) });

    expect(error).toMatchObject({ kind: 'untrusted-server', outcome: 'not-done' });
    expect(String(error)).toContain('expired (CERT_HAS_EXPIRED)');
    expect(String(error)).toContain(new Date(served.certificate.notAfter).toISOString());
  });

  it('a server certificate that is not yet valid is reported as a clock error', async () => {
    const ca = await aTalosCa();
    const served = await aServerLeaf(ca, { now: Date.now() + DAY_MS });

    const error = await call(await aMachine({ cas: [ca], served }), { trust: [ca], credentials: await aClient(ca) });

    expect(error).toMatchObject({ kind: 'untrusted-server' });
    expect(String(error)).toContain('not-yet-valid (CERT_NOT_YET_VALID)');
    expect(isClockError(error)).toBe(true);
  });

  it('a client certificate rejected as expired is a clock error only if it is valid by the local clock', async () => {
    const ca = await aTalosCa();
    const credentials = await aClient(ca);
    const refusal = new TransportFailure('untrusted-client', 'not-done', '', {
      code: 'ERR_SSL_SSL/TLS_ALERT_CERTIFICATE_EXPIRED',
    });
    const failureAt = (now: number) => clockFailure(refusal, { trust: [ca.certificate], credentials }, now);

    expect(isClockError(failureAt(Date.now()))).toBe(true);
    expect(failureAt(credentials.certificate.notAfter + 1)).toBeUndefined();
  });

  it('a server certificate for another address is reported as wrong-name', async () => {
    const ca = await aTalosCa();
    const served = await aServerLeaf(ca, { ips: ['10.9.9.9'] });

    const error = await call(await aMachine({ cas: [ca], served }), { trust: [ca], credentials: await aClient(ca) });

    expect(error).toMatchObject({ kind: 'untrusted-server' });
    expect(String(error)).toMatch(/wrong-name.*is valid for .*, not for \S+\. .*machine\.certSANs/);
    expect(isWrongNameError(error)).toBe(true);
  });
});

describe('connection failures that are unrelated to trust', () => {
  async function anOpenServer(cn: string) {
    const served = await issueLeaf(await aTalosCa(), { subject: { cn }, usages: ['server'], now: Date.now() });
    return aMachine({ served, demandsClientCertificate: false });
  }

  it('a node in maintenance mode is recognized, and no request is sent to it', async () => {
    const ca = await aTalosCa();
    const machine = await anOpenServer('maintenance-service.talos.dev');

    const error = await call(machine, { trust: [ca], credentials: await aClient(ca) });

    expect(error).toMatchObject({ kind: 'maintenance', outcome: 'not-done' });
    expect(machine.received).toEqual([]);
  });

  it.each(['kube-apiserver', 'TRAEFIK DEFAULT CERT'])('%s is not taken for the Talos API', async (name) => {
    const ca = await aTalosCa();
    const server = await anOpenServer(name);

    const error = await call(server, { trust: [ca], credentials: await aClient(ca) });

    expect(error).toMatchObject({ kind: 'unreachable', outcome: 'not-done' });
    expect(String(error)).toMatch(new RegExp(`is not the Talos API.*50000.*CN=${name}`));
    expect(server.received).toEqual([]);
  });

  it('a closed port is reported as unreachable, with "connection refused"', async () => {
    const ca = await aTalosCa();
    const machine = await aMachine();
    machine.close();

    const error = await call(machine, { trust: [ca], credentials: await aClient(ca) });

    expect(error).toMatchObject({ kind: 'unreachable', outcome: 'not-done' });
    expect(String(error)).toContain('connection refused (127.0.0.1:');
  });

  it('a server that does not speak TLS is reported as such', async () => {
    const ca = await aTalosCa();
    const port = await listen(createServer((socket) => socket.end('HTTP/1.1 400 Bad Request\r\n\r\n')));

    const error = await call({ address: '127.0.0.1', port }, { trust: [ca], credentials: await aClient(ca) });

    expect(error).toMatchObject({ kind: 'unreachable', outcome: 'not-done' });
    expect(String(error)).toContain('does not speak TLS');
  });

  it('a server that accepts connections but never replies is unreachable after the deadline', async () => {
    const ca = await aTalosCa();
    const port = await listen(createServer(() => {}));

    const error = await call({ address: '127.0.0.1', port }, { trust: [ca], credentials: await aClient(ca) }, 200);

    expect(error).toMatchObject({ kind: 'unreachable', outcome: 'not-done' });
  });

  it('a client key that does not match its certificate is reported as invalid', async () => {
    const ca = await aTalosCa();
    const [one, other] = [await aClient(ca), await aClient(ca)];

    const error = await call(await aMachine({ cas: [ca] }), {
      trust: [ca],
      credentials: { certificate: one.certificate, key: other.key },
    });

    expect(error).toMatchObject({ kind: 'invalid', outcome: 'not-done' });
  });
});

describe('a TLS probe', () => {
  it('accepts a trusted server and returns the served chain', async () => {
    const ca = await aTalosCa();
    const served = await aServerLeaf(ca);
    const machine = await aMachine({ cas: [ca], served });

    const probe = await aProbe(machine.port, ca);

    expect(probe).toMatchObject({ verdict: 'accepted', detail: 'TLSv1.3 h2' });
    expect(probe.chain[0]?.fingerprint).toBe(served.certificate.fingerprint);
  });

  it('returns the chain as served, without adding CAs from the trust list', async () => {
    const ca = await aTalosCa();
    const served = await aServerLeaf(ca);
    const identity = { cert: served.certificate.pem, key: toPkcs8(served.key).expose() };
    const port = await listen(createTlsServer(identity, (socket) => socket.on('error', () => {}).write('hello')));

    const trusting = await aProbe(port, ca, { alpn: [] });
    const blind = await aProbe(port, ca, { trust: [] });

    expect(trusting.chain.map((certificate) => certificate.fingerprint)).toEqual([served.certificate.fingerprint]);
    expect(blind).toMatchObject({ verdict: 'untrusted-server', reason: 'unknown-authority' });
    expect(blind.chain.map((certificate) => certificate.fingerprint)).toEqual([served.certificate.fingerprint]);
  });

  it('detects that the server rejected the client certificate by reading from the connection after the handshake', async () => {
    const [old, incoming] = [await aTalosCa(), await aTalosCa()];
    const machine = await aMachine({ cas: [incoming] });

    const probe = await aProbe(machine.port, incoming, { credentials: await aClient(old) });

    expect(probe.verdict).toBe('closed');
    expect(probe.chain).not.toEqual([]);
  });

  it('distinguishes a server that never replies from one that closes the connection', async () => {
    const ca = await aTalosCa();
    const silent = await listen(createServer(() => {}));
    const closing = await listen(createServer((socket) => socket.destroy()));

    expect(await aProbe(silent, ca, { timeoutMs: 200 })).toMatchObject({ verdict: 'timeout', chain: [] });
    expect(await aProbe(closing, ca)).toMatchObject({ verdict: 'unreachable', chain: [] });
  });
});

describe('verifying that a credential is refused', () => {
  it('succeeds if it is refused while a known-good credential is accepted before and after', async () => {
    const [old, incoming] = [await aTalosCa(), await aTalosCa()];
    const machine = await aMachine({ cas: [incoming] });

    const proof = await proveRefused({
      host: '127.0.0.1',
      port: machine.port,
      trust: [incoming.certificate],
      credentials: await aClient(old),
      control: await aClient(incoming),
    });

    expect(proof.refused).toBe(true);
    expect(proof.control.map((probe) => probe.verdict)).toEqual(['accepted', 'accepted']);
  });

  it('fails while the credential is still accepted', async () => {
    const [old, incoming] = [await aTalosCa(), await aTalosCa()];
    const machine = await aMachine({ cas: [incoming, old] });

    const proof = await proveRefused({
      host: '127.0.0.1',
      port: machine.port,
      trust: [incoming.certificate],
      credentials: await aClient(old),
      control: await aClient(incoming),
    });

    expect(proof).toMatchObject({ refused: false, probe: { verdict: 'accepted' } });
  });

  it('fails if the server also refuses the known-good credential', async () => {
    const ca = await aTalosCa();
    const port = await listen(createServer((socket) => socket.destroy()));

    const proof = await proveRefused({
      host: '127.0.0.1',
      port,
      trust: [ca.certificate],
      credentials: await aClient(ca),
      control: await aClient(ca),
    });

    expect(proof.refused).toBe(false);
  });
});
