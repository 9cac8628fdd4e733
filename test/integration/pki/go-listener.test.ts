import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { expect, it, onTestFinished } from 'vitest';
import { type ClusterState, createConnections, createIdentities } from '../../../internal/engine/index.ts';
import { createSystemClock } from '../../../pkg/clock/index.ts';
import { messageOf } from '../../../pkg/errors/index.ts';
import {
  type CertificateAndKey,
  createCa,
  issueLeaf,
  type KeyAlgorithm,
  presentable,
  talosAdminProfile,
  toPkcs8,
} from '../../../pkg/pki/index.ts';
import { createTalosMachine, probeTls } from '../../../pkg/talos/index.ts';
import { describeReal } from '../../support/real.ts';
import { toolPath } from '../../tools/tools.ts';

const host = '127.0.0.1';
const now = Date.now();
const aCa = (algorithm: KeyAlgorithm) => createCa('talos', { now: now - 60_000, algorithm });

/** Starts a Go server that serves a leaf of `ca` and accepts only its clients. Returns the port. */
async function listen(ca: CertificateAndKey, more: object = {}): Promise<number> {
  const leaf = await issueLeaf(ca, { subject: { cn: 'node' }, usages: ['server'], ips: [host], now });
  const server = spawn(toolPath('pkijudge'), ['listen'], { stdio: ['pipe', 'pipe', 'inherit'] });
  onTestFinished(() => void server.stdin.end());
  const given = { crt: leaf.certificate.pem, key: toPkcs8(leaf.key).expose(), accepts: ca.certificate.pem, ...more };
  server.stdin.write(JSON.stringify(given));
  return Number(String(await once(server.stdout, 'data')));
}

async function ownIdentity(talos: CertificateAndKey): Promise<CertificateAndKey> {
  const [identity] = await createIdentities(createSystemClock()).talos({ bundle: { talos } } as ClusterState, false);
  return identity?.credentials ?? expect.fail('no identity');
}

/** The error of one call. The server has no Talos API, and names the roles that it read. */
async function call(port: number, ca: CertificateAndKey, credentials: CertificateAndKey): Promise<string> {
  const client = createTalosMachine({ name: 'cp1', address: host, port, trust: [ca.certificate], credentials });
  return messageOf(
    await client
      .version()
      .catch((error: unknown) => error)
      .finally(() => client.close()),
  );
}

// The lab's listeners are OpenSSL's. Only Go's leave ML-DSA out of the signatures that they take on a certificate.
describeReal("Go's TLS server", { tools: ['pkijudge'] }, () => {
  it.each(['ed25519', 'ecdsa-p384', 'ml-dsa-44', 'ml-dsa-65', 'ml-dsa-87'] as const)(
    "accepts Ichor's identity from its own %s CA, and refuses that from another",
    async (algorithm) => {
      const [ca, other] = [await aCa(algorithm), await aCa(algorithm)];
      const port = await listen(ca);

      expect(await call(port, ca, await ownIdentity(ca))).toMatch(/roles os:admin$/);
      expect(
        await probeTls({ host, port, trust: [ca.certificate], credentials: await ownIdentity(other) }),
      ).toMatchObject({ verdict: 'untrusted-client', reason: 'unknown-authority' });
    },
  );

  it("gets the owner's roles from the identity that stands in for an ML-DSA talosconfig", async () => {
    const ca = await aCa('ml-dsa-65');
    const owner = await issueLeaf(ca, talosAdminProfile({ now, roles: ['os:reader', 'os:operator'] }));
    const port = await listen(ca);

    expect(await call(port, ca, owner)).toMatch(/^unreachable: .*no client certificate was sent.*ML-DSA/);
    expect(await call(port, ca, await presentable(owner, [ca], now))).toMatch(/roles os:reader,os:operator$/);
  });

  it.each([{ onlyTls12: false }, { onlyTls12: true }])(
    'proves a refusal only if it got a certificate: %j',
    async (more) => {
      const ca = await aCa('ecdsa-p384');
      const sent = await issueLeaf(await aCa('ed25519'), talosAdminProfile({ now }));
      const withheld = await issueLeaf(await aCa('ml-dsa-65'), talosAdminProfile({ now }));
      const [apid, apiServer] = [await listen(ca, more), await listen(ca, { ...more, refusesInHttp: true })];
      const inTls = (credentials: CertificateAndKey) =>
        probeTls({ host, port: apid, trust: [ca.certificate], credentials });
      const inHttp = (credentials: CertificateAndKey, port = apiServer) =>
        createConnections({}).probeHttps({ address: host, port, path: '/', credentials });

      expect(await inTls(sent)).toMatchObject({ verdict: 'untrusted-client' });
      expect(await inHttp(sent, apid)).toMatchObject({ kind: 'untrusted-client' });
      expect(await inHttp(sent)).toEqual({ kind: 'answered', status: 401 });
      expect(await inTls(withheld)).toMatchObject({ verdict: more.onlyTls12 ? 'unreachable' : 'withheld' });
      expect(await inHttp(withheld)).toMatchObject({
        kind: 'failed',
        message: expect.stringContaining('no client certificate'),
      });
    },
  );
});
