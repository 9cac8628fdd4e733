import { once } from 'node:events';
import { connect, type TLSSocket } from 'node:tls';
import { afterEach, beforeAll, describe, expect, it } from 'vitest';
import {
  type CertificateAndKey,
  createCa,
  etcdClientProfile,
  issueLeaf,
  keyObjectOf,
  parseCertificate,
  parsePrivateKey,
  readX509,
  talosAdminProfile,
} from '../../pkg/pki/index.ts';
import { probeTls, type TlsProbe } from '../../pkg/talos/index.ts';
import { aRawCa } from '../../test/builders/raw-ca.ts';
import { createTlsListener, type TlsListener, type TlsMaterial } from './tls-listener.ts';

const DAY_MS = 86_400_000;

describe('a TLS listener of the lab', () => {
  let old: CertificateAndKey;
  let next: CertificateAndKey;
  const leafOf = (ca: CertificateAndKey) =>
    issueLeaf(ca, { subject: { cn: 'cp1' }, usages: ['server'], ips: ['127.0.0.1'], now: Date.now() });
  const admin = (ca: CertificateAndKey, now = Date.now()) => issueLeaf(ca, talosAdminProfile({ now }));

  beforeAll(async () => {
    [old, next] = (await Promise.all([1, 2].map(() => createCa('talos', { now: Date.now() - 1_000 * DAY_MS })))) as [
      CertificateAndKey,
      CertificateAndKey,
    ];
  });

  const opened: TlsListener[] = [];
  afterEach(async () => {
    for (const listener of opened.splice(0)) await listener.close();
  });

  async function listen(material: TlsMaterial, refusals: string[] = []): Promise<TlsListener> {
    const listener = createTlsListener({
      address: '127.0.0.1',
      port: 0,
      material,
      alpn: ['h2'],
      now: Date.now,
      onClient: ({ socket }) => socket.write('hello'),
      onRefusal: (detail) => refusals.push(detail),
    });
    opened.push(listener);
    await listener.ready;
    return listener;
  }

  function probe(
    listener: TlsListener,
    credentials: CertificateAndKey | undefined,
    timeoutMs = 5_000,
  ): Promise<TlsProbe> {
    return probeTls({
      host: '127.0.0.1',
      port: listener.port(),
      trust: [old.certificate, next.certificate],
      ...(credentials && { credentials }),
      timeoutMs,
    });
  }

  it('accepts a client of any accepted CA, whatever the order of the CAs', async () => {
    const accepts = [next.certificate, old.certificate];
    const listener = await listen({ served: await leafOf(old), accepts });

    expect((await probe(listener, await admin(old))).verdict).toBe('accepted');
    expect((await probe(listener, await admin(next))).verdict).toBe('accepted');
  });

  it('accepts a client under an intermediate CA only if it presents that CA', async () => {
    const issuer = readX509(old.certificate.der).subject;
    const { crt, key } = aRawCa({ signer: keyObjectOf(old.key), issuer });
    const intermediate = { certificate: parseCertificate(crt), key: parsePrivateKey(key) };
    const client = await admin(intermediate);
    const listener = await listen({ served: await leafOf(old), accepts: [old.certificate] });

    expect((await probe(listener, { ...client, intermediates: [intermediate.certificate] })).verdict).toBe('accepted');
    expect((await probe(listener, client)).verdict).not.toBe('accepted');
  });

  it('sends an unknown-authority alert to a client whose CA only shares its name with an accepted CA', async () => {
    const refusals: string[] = [];
    const listener = await listen({ served: await leafOf(old), accepts: [old.certificate] }, refusals);

    expect(await probe(listener, await admin(next))).toMatchObject({
      verdict: 'untrusted-client',
      reason: 'unknown-authority',
    });
    expect(refusals.join()).toContain('failed to verify certificate');
  });

  it('tells the client by TLS alert whether the client certificate is missing or expired', async () => {
    const listener = await listen({ served: await leafOf(old), accepts: [old.certificate] });

    expect(await probe(listener, undefined)).toMatchObject({ verdict: 'untrusted-client', reason: 'no-certificate' });
    const expired = await admin(old, Date.now() - 500 * DAY_MS);
    expect(await probe(listener, expired)).toMatchObject({ verdict: 'untrusted-client', reason: 'expired' });
  });

  it('rejects a client that presents a server certificate', async () => {
    const listener = await listen({ served: await leafOf(old), accepts: [old.certificate] });

    expect(await probe(listener, await leafOf(old))).toMatchObject({ verdict: 'untrusted-client' });
  });

  it('rejects every client if the list of accepted CAs is empty', async () => {
    const listener = await listen({ served: await leafOf(old), accepts: [] });

    expect((await probe(listener, await issueLeaf(old, etcdClientProfile({ now: Date.now() })))).verdict).toBe(
      'untrusted-client',
    );
  });

  it('uses a replaced certificate and CA list from the next handshake on', async () => {
    const listener = await listen({ served: await leafOf(old), accepts: [old.certificate] });
    const served = await leafOf(next);

    listener.use({ served, accepts: [next.certificate] });

    expect((await probe(listener, await admin(old))).verdict).toBe('untrusted-client');
    const found = await probe(listener, await admin(next));
    expect(found.verdict).toBe('accepted');
    expect(found.chain[0]?.fingerprint).toBe(served.certificate.fingerprint);
  });

  it('requires no client certificate if no CA list is given', async () => {
    const listener = await listen({ served: await leafOf(old), accepts: undefined });

    expect((await probe(listener, undefined)).verdict).toBe('accepted');
  });

  it('lets handshakes time out while it is frozen, and accepts them after it is thawed', async () => {
    const listener = await listen({ served: await leafOf(old), accepts: undefined });

    listener.freeze();
    expect((await probe(listener, undefined, 300)).verdict).toBe('timeout');
    listener.thaw();

    expect((await probe(listener, undefined)).verdict).toBe('accepted');
  });

  it('closes a connection that its server gave up while the listener was frozen', async () => {
    const accepted = Promise.withResolvers<TLSSocket>();
    const listener = createTlsListener({
      ...{ address: '127.0.0.1', port: 0, alpn: ['h2'], now: Date.now },
      material: { served: await leafOf(old), accepts: undefined },
      onClient: ({ socket }) => accepted.resolve(socket),
    });
    await listener.ready;
    const client = connect({ host: '127.0.0.1', port: listener.port(), ca: old.certificate.pem });
    const ended = new Promise((resolve) => client.on('error', () => undefined).on('close', resolve));
    const socket = await accepted.promise;
    listener.freeze();
    await once(socket.destroy(), 'close');

    await Promise.all([listener.close(), ended]);

    expect(client.destroyed).toBe(true);
  });

  it('refuses connections once it is closed', async () => {
    const listener = await listen({ served: await leafOf(old), accepts: undefined });

    await listener.close();

    expect((await probe(listener, undefined)).verdict).toBe('unreachable');
  });
});
