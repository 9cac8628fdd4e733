import { request } from 'node:https';
import { connect } from 'node:tls';
import type { Target } from '../../api/v1alpha1/index.ts';
import { joinSecretsOf } from '../../pkg/bundle/index.ts';
import { findRemnants, REGISTRY } from '../../pkg/etcd/index.ts';
import { acceptsToken, requestToken } from '../../pkg/kube/index.ts';
import { readApiServerPort } from '../../pkg/machineconfig/index.ts';
import { type Destination, dial, retryUnsent, secured, watchCertificate, watchUnsent } from '../../pkg/net/index.ts';
import {
  type Certificate,
  type CertificateAndKey,
  claimsOf,
  etcdClientProfile,
  frontProxyClientProfile,
  issueLeaf,
  joinFingerprints,
  kubernetesAdminProfile,
  ownTalosProfile,
  signToken,
  toPkcs8,
  trusting,
} from '../../pkg/pki/index.ts';
import { DISCOVERY_CONFIG, probeTls, probeTrustd, TRUSTD_PORT } from '../../pkg/talos/index.ts';
import type { Connections, ProxyFor } from './connections.ts';
import type { Bundles, Machine, SecretTrial } from './readings.ts';

type Outcome = SecretTrial['outcome'];

const TIMEOUT_MS = 10_000;

/** Tries each secret of a bundle wherever a node would accept it, as someone who holds only that bundle could. */
export async function trySecrets(
  machine: Machine,
  { tried, current, targets }: Bundles,
  connections: Connections,
  now: number,
): Promise<SecretTrial[]> {
  const { name, address: host } = machine;
  const at = (api: Parameters<ProxyFor>[0], port: number): Destination => ({
    host,
    port,
    proxy: connections.proxyFor(api, { host, port }),
  });
  const trials: SecretTrial[] = [];
  async function attempt(target: Target, what: string, ask: () => Promise<Outcome>): Promise<void> {
    if (!targets.includes(target)) return;
    trials.push({ target, where: `${what} on ${name}`, outcome: await ask().catch(() => 'unknown' as const) });
  }
  async function tls(port: number, ca: CertificateAndKey, credentials: CertificateAndKey): Promise<Outcome> {
    const { verdict } = await probeTls({
      ...at('talos', port),
      trust: [ca.certificate],
      credentials,
      timeoutMs: TIMEOUT_MS,
    });
    if (verdict === 'accepted') return 'works';
    return verdict === 'untrusted-client' || verdict === 'closed' ? 'refused' : 'unknown';
  }

  await attempt('talos', 'apid', async () =>
    tls(50_000, current.talos, await issueLeaf(tried.talos, ownTalosProfile({ now }))),
  );
  await attempt('cluster-identity', 'discovery', async () => {
    const loaded = (await connections.talos(machine, (client) => client.get(DISCOVERY_CONFIG)))?.spec.identity;
    return loaded === joinFingerprints(joinSecretsOf(tried))['cluster-identity'] ? 'works' : 'refused';
  });
  if (machine.role === 'worker') return trials;

  const { config } = await connections.talos(machine, (client) => client.configuration('active'));
  const server = {
    ...at('kubernetes', readApiServerPort(config.expose(), name)),
    ca: current.kubernetes.certificate,
  };
  const atApiServer = (target: Target, caller: () => Promise<Caller>): Promise<void> =>
    attempt(target, 'kube-apiserver', async () => reviewSelf(server, await caller()));
  await atApiServer('kubernetes', async () => ({
    client: await issueLeaf(tried.kubernetes, kubernetesAdminProfile({ now })),
  }));
  await atApiServer('kubernetes-aggregator', async () => ({
    client: await issueLeaf(tried.aggregator, frontProxyClientProfile({ now })),
    headers: { 'x-remote-user': 'ichor-verify' },
  }));
  await atApiServer('bootstrap-token', async () => ({
    headers: { authorization: `Bearer ${tried.bootstrapToken.expose()}` },
  }));
  await attempt('service-account', 'kube-apiserver', () =>
    connections.kube(machine, async (client) => {
      const forged = signToken(claimsOf(await requestToken(client, 'default', 'default')), tried.serviceAccount);
      return (await acceptsToken(client, forged)) ? 'works' : 'refused';
    }),
  );
  await attempt('etcd', 'etcd', async () =>
    tls(2379, current.etcd, await issueLeaf(tried.etcd, etcdClientProfile({ now }))),
  );
  await attempt('talos-token', 'trustd', async () => {
    const { outcome } = await probeTrustd({
      ...at('talos', TRUSTD_PORT),
      trust: [current.talos.certificate],
      token: tried.trustdToken,
    });
    if (outcome === 'accepted') return 'works';
    return outcome === 'refused' ? outcome : 'unknown';
  });
  await attempt('etcd-encryption', 'a new snapshot of etcd', async () => {
    const { secretboxEncryptionSecret: secretbox, aescbcEncryptionSecret: aescbc } = tried;
    const keys = [
      ...(secretbox ? [{ provider: 'secretbox', name: 'key2', secret: secretbox } as const] : []),
      ...(aescbc ? [{ provider: 'aescbc', name: 'key1', secret: aescbc } as const] : []),
    ];
    const { count } = await connections.talos(machine, (client) =>
      findRemnants(client.etcd.snapshot(), { prefix: REGISTRY, keys, providers: [], encrypted: new Set() }),
    );
    return count > 0 ? 'works' : 'refused';
  });
  return trials;
}

interface Caller {
  readonly client?: CertificateAndKey;
  readonly headers?: Readonly<Record<string, string>>;
}

/** Sends a SelfSubjectReview, which succeeds for any authenticated caller and fails for an anonymous one. */
function reviewSelf(server: Destination & { ca: Certificate }, caller: Caller): Promise<Outcome> {
  return retryUnsent((pauseMs) => sendReview(server, caller, pauseMs));
}

async function sendReview(
  server: Destination & { ca: Certificate },
  { client, headers }: Caller,
  pauseMs: number,
): Promise<Outcome> {
  const { host, port, ca } = server;
  const identity = client && { cert: client.certificate.pem, key: toPkcs8(client.key).expose() };
  const signal = AbortSignal.timeout(TIMEOUT_MS);
  const { stream: socket, hasSentCertificate } = watchCertificate(await dial(server, signal));
  const tls = await secured(connect({ socket, host, ...trusting([ca]), ...identity }), signal, pauseMs);
  const options = {
    host,
    port,
    method: 'POST',
    path: '/apis/authentication.k8s.io/v1/selfsubjectreviews',
    headers: { ...headers, 'content-type': 'application/json' },
    createConnection: () => tls,
    signal,
  };
  return new Promise((resolve, reject) => {
    const sent = request(options, (reply) => {
      const { statusCode } = reply.resume();
      if (statusCode === 201) resolve('works');
      else resolve(statusCode === 401 && (client === undefined || hasSentCertificate()) ? 'refused' : 'unknown');
    });
    watchUnsent(sent)
      .on('error', reject)
      .end(JSON.stringify({ apiVersion: 'authentication.k8s.io/v1', kind: 'SelfSubjectReview' }));
  });
}
