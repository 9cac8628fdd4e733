import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { createServer } from 'node:tls';
import { expect } from 'vitest';
import { newCa } from '../../internal/engine/act/store.ts';
import { documentOf } from '../../pkg/bundle/document.ts';
import {
  BundleError,
  bundleFromParts,
  bundlePartsOf,
  type SecretsBundle,
  successorProblems,
} from '../../pkg/bundle/index.ts';
import { identityFor } from '../../pkg/kube/transport/identity.ts';
import { fromKubeconfig } from '../../pkg/kube/transport/kubeconfig.ts';
import { type Change, readMachineConfig, renderStage } from '../../pkg/machineconfig/index.ts';
import { dial } from '../../pkg/net/index.ts';
import {
  type CertificateAndKey,
  createServiceAccountKey,
  issueLeaf,
  lintRotation,
  talosAdminProfile,
  toPkcs8,
  verifyChain,
  writePemBlock,
} from '../../pkg/pki/index.ts';
import { readKeyFingerprint, readPair } from '../../pkg/talos/fields.ts';
import { parseTalosconfig, selectContext, writeTalosconfig } from '../../pkg/talos/talosconfig.ts';
import { refusalOf, handshake as secure, secureContext, servedChain } from '../../pkg/talos/transport/socket.ts';
import { aMachineConfig, base64 } from '../builders/machine-config.ts';
import { aNewBundle, bundleText } from '../builders/own-bundle.ts';
import { aRawCa, commonName, ecKey, oid, type RawCa, rsaKey, sequence, text } from '../builders/raw-ca.ts';

// Takes certificates and keys as text through the code that a rotation to them, or away from them, runs.

const now = Date.now();
const [current, next] = [await aNewBundle(now), await aNewBundle(now)];
const NEXT = bundleText(next);
const encryption = { provider: 'secretbox', name: 'key2', secret: current.secretboxEncryptionSecret } as const;
const material = { ...current, encryption } as Parameters<typeof aMachineConfig>[0]['material'];
const CONFIG = aMachineConfig({ material });

function withCa(file: string, held: CertificateAndKey, { crt, key }: RawCa): string {
  return file.replace(base64(held.certificate.pem), base64(crt)).replace(base64(held.key.expose()), base64(key));
}

function withSigner(file: string, { serviceAccount }: SecretsBundle, key: string): string {
  return file.replace(base64(serviceAccount.privateKey.expose()), base64(key));
}

function open(file: string): SecretsBundle {
  return documentOf({ path: 'next.yaml', plain: Buffer.from(file), protection: undefined, original: undefined }).bundle;
}

function whyRefused(file: string): string | undefined {
  try {
    const problems = successorProblems(current, open(file), now);
    return problems.map(({ field, problem }) => `${field}: ${problem}`).join('\n') || undefined;
  } catch (error) {
    if (error instanceof BundleError) return error.message;
    throw error;
  }
}

/** Why a bundle with this Talos CA is refused as the goal of a rotation. */
export function whyCaIsRefused(ca: RawCa): string | undefined {
  return whyRefused(withCa(NEXT, next.talos, ca));
}

export function whyServiceAccountKeyIsRefused(key: string): string | undefined {
  return whyRefused(withSigner(NEXT, next, key));
}

function imported(config: string): SecretsBundle {
  return bundleFromParts(bundlePartsOf(config, 'cp1'), { path: 'cp1' }).bundle;
}

function rotated(config: string, change: Change): string {
  return (['Accepting', 'Issuing', 'Dropping'] as const).reduce(
    (before, stage) => renderStage(before, [change], stage, { talosVersion: 'v1.14.1' }),
    config,
  );
}

/** Imports a cluster with this Talos CA, connects to it, and renders the rotation to a generated CA. */
export async function replaceCa(ca: RawCa): Promise<void> {
  const config = withCa(CONFIG, current.talos, ca);
  const old = imported(config).talos;
  const { fingerprint, publicKeyFingerprint } = old.certificate;
  expect(open(withCa(NEXT, next.talos, ca)).talos.certificate.fingerprint).toBe(fingerprint);
  const resource = readPair({ crt: Buffer.from(ca.crt), key: Buffer.from(ca.key) }, 'a resource');
  expect(resource).toEqual({ certificates: [old.certificate], keyFingerprint: publicKeyFingerprint });

  const client = await issueLeaf(old, talosAdminProfile({ now }));
  expect(verifyChain(client.certificate, [old.certificate], { now, usage: 'client' })).toMatchObject({ ok: true });
  await handshake(old, client);

  const change = { target: 'talos', old, new: await newCa('talos', now, old, false) } as const;
  expect(lintRotation([change], { now })).toEqual([]);
  expect(readMachineConfig(rotated(config, change)).talos).toMatchObject({
    issuing: change.new.certificate,
    accepted: [],
  });
}

/** Imports a cluster with this service-account key, and renders the rotation to a generated key. */
export async function replaceServiceAccountKey(key: string): Promise<void> {
  const config = withSigner(CONFIG, current, key);
  const old = imported(config).serviceAccount;
  expect(readKeyFingerprint({ key: Buffer.from(key) }, 'a resource')).toBe(old.fingerprint);

  const fresh = await createServiceAccountKey({ algorithm: 'ecdsa-p256' });
  const after = rotated(config, { target: 'service-account', old, new: fresh });
  expect(readMachineConfig(after).serviceAccount).toMatchObject({ issuer: fresh.fingerprint, accepted: [] });
}

/** Connects to a server under `ca`, which must be trusted. Returns how many certificates the client presented. */
async function handshake(ca: CertificateAndKey, client: CertificateAndKey): Promise<number> {
  const served = await issueLeaf(ca, { subject: { cn: 'node' }, usages: ['server'], ips: ['127.0.0.1'], now });
  const identity = { cert: served.certificate.pem, key: toPkcs8(served.key).expose() };
  const server = createServer({ ...identity, ca: [], requestCert: true, rejectUnauthorized: false });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  try {
    const context = secureContext([ca.certificate], client);
    const endpoint = { host: '127.0.0.1', port: (server.address() as AddressInfo).port };
    const [[peer], socket] = await Promise.all([
      once(server, 'secureConnection'),
      dial(endpoint, AbortSignal.any([])).then((socket) =>
        secure(socket, endpoint, context, { alpn: [], signal: AbortSignal.any([]) }),
      ),
    ]);
    const [presented, refusal] = [servedChain(peer).length, refusalOf(socket.tls)];
    peer.destroy();
    socket.reset();
    expect(refusal).toBeUndefined();
    return presented;
  } finally {
    server.close();
  }
}

/** How many certificates are presented with this pair in a talosconfig that Ichor has rewritten, and in a kubeconfig. */
export async function chainsPresented({ crt, key }: RawCa): Promise<number[]> {
  const { pem } = current.talos.certificate;
  const ca = base64(`# twice\n${pem}${PARAMETERS}${pem}`);
  const written = `context: a\ncontexts: {a: {ca: ${ca}, crt: ${base64(crt)}, key: ${base64(key)}}}`;
  const rewritten = writeTalosconfig(parseTalosconfig(written, 'talosconfig'));
  const context = selectContext(parseTalosconfig(rewritten, 'talosconfig'), 'talosconfig');
  const { credentials, trust } = await fromKubeconfig(
    JSON.stringify({
      'current-context': 'a',
      contexts: [{ name: 'a', context: { cluster: 'a', user: 'a' } }],
      clusters: [{ name: 'a', cluster: { server: 'https://cluster.example', 'certificate-authority-data': ca } }],
      users: [{ name: 'a', user: { 'client-certificate-data': base64(crt), 'client-key-data': base64(key) } }],
    }),
  );
  expect([context.trust, trust]).toEqual([[current.talos.certificate], [current.talos.certificate]]);
  const { certificatePem = '' } = await identityFor(credentials, 'server');
  return [await handshake(current.talos, context.credentials), certificatePem.split('BEGIN CERTIFICATE').length - 1];
}

const PARAMETERS = writePemBlock('EC PARAMETERS', oid('1.2.840.10045.3.1.7'));
const [leafKey, issuerKey, issuer] = [ecKey(), ecKey(), commonName(text(0x0c, 'Issuer'))];
const leaf = aRawCa({ key: leafKey, signer: issuerKey, issuer, extensions: [] });
const intermediate = aRawCa({ key: issuerKey, subject: issuer, signer: ecKey(), issuer: commonName(text(0x0c, 'R')) });
const sec1 = leafKey.export({ type: 'sec1', format: 'der' });

/** Client certificates and keys that talosctl and kubectl take. */
export const CLIENT_PAIRS: Readonly<Record<string, RawCa>> = {
  plain: leaf,
  'a chain': { ...leaf, crt: leaf.crt + intermediate.crt },
  'EC PARAMETERS before the key': { ...leaf, key: PARAMETERS + writePemBlock('EC PRIVATE KEY', sec1) },
  'one file for both': { crt: leaf.key + leaf.crt + intermediate.crt, key: leaf.crt + leaf.key + intermediate.key },
  'SEC 1 under the label of PKCS #8': { ...leaf, key: writePemBlock('PRIVATE KEY', sec1) },
  "PKCS #8 under RSA's label": { ...leaf, key: leaf.key.replaceAll('PRIVATE', 'RSA PRIVATE') },
  'an unknown label': { ...leaf, key: leaf.key.replaceAll('PRIVATE', 'ECDSA PRIVATE') },
  'text and a cut-off block': { crt: `--- me ---\n${leaf.crt}-----BEGIN CERTIFICATE-----\nAAAA`, key: leaf.key },
  'RSA 1024': aRawCa({ key: rsaKey(1024), extensions: [] }),
  'a SHA-1 root after the certificate': {
    ...leaf,
    crt:
      leaf.crt +
      aRawCa({ key: issuerKey, subject: issuer, algorithm: sequence(oid('1.2.840.10045.4.1')), digest: 'sha1' }).crt,
  },
};
