import type { CaTarget } from '../../api/v1alpha1/index.ts';
import type { IssueLeaf } from '../../internal/engine/identities.ts';
import type { Connections } from '../../internal/engine/index.ts';
import { type Certificate, frontProxyClientProfile, parseCertificates } from '../../pkg/pki/index.ts';
import {
  API_CERTIFICATES,
  ETCD_CERTIFICATES,
  ETCD_ROOT,
  isTalosError,
  KUBELET_SECRETS,
  KUBERNETES_ROOT,
  OS_ROOT,
  type TalosMachine,
} from '../../pkg/talos/index.ts';
import { probeProfile } from '../builders/probe-profile.ts';
import { KUBERNETES_DYNAMIC_CERTIFICATES, TRUSTD_CERTIFICATES } from '../support/talos-resources.ts';
import type { Facts } from './recording.ts';
import type { Roles } from './roles.ts';

/** The placeholder for a value that could not be read, because the server was not listening or timed out. */
export const UNKNOWN = '?';

/** The file with the kubelet's client certificate and key. */
const KUBELET_CLIENT_FILE = '/var/lib/kubelet/pki/kubelet-client-current.pem';

/** The dependencies for probing which CAs a node serves and accepts. */
export interface FactMeans {
  readonly connections: Connections;
  readonly issueLeaf: IssueLeaf;
  readonly now: () => number;
  readonly roles: Roles;
}

/** Reads the CAs in a node's resources and files, and labels each as `old` or `new`. */
export async function readHeld(client: TalosMachine, role: 'controlplane' | 'worker', roles: Roles): Promise<Facts> {
  const list = (target: CaTarget, certificates: readonly Certificate[] | undefined): string =>
    roles.list(
      target,
      (certificates ?? []).map(({ fingerprint }) => fingerprint),
    );
  const [os, api, kubelet, shown] = await Promise.all([
    client.get(OS_ROOT),
    client.get(API_CERTIFICATES),
    client.get(KUBELET_SECRETS),
    kubeletClient(client),
  ]);
  const common: Facts = {
    'talos issuing': list('talos', os?.spec.issuing?.certificates),
    'talos accepted': list('talos', os?.spec.accepted),
    'apid certificate': roles.signer('talos', api?.spec.server?.certificates[0]),
    'apid accepted': list('talos', api?.spec.accepted),
    'kubelet accepted': list('kubernetes', kubelet?.spec.accepted),
    'kubelet shows': roles.signer('kubernetes', shown),
  };
  if (role === 'worker') return common;
  const [trustd, root, dynamic, etcdRoot, etcd] = await Promise.all([
    client.get(TRUSTD_CERTIFICATES),
    client.get(KUBERNETES_ROOT),
    client.get(KUBERNETES_DYNAMIC_CERTIFICATES),
    client.get(ETCD_ROOT),
    client.get(ETCD_CERTIFICATES),
  ]);
  const aggregator = root?.spec.acceptedAggregator;
  return {
    ...common,
    'trustd certificate': roles.signer('talos', trustd?.spec.server?.certificates[0]),
    'kubernetes issuing': list('kubernetes', root?.spec.issuing?.certificates),
    'kubernetes accepted': list('kubernetes', root?.spec.accepted),
    'kube-apiserver certificate': roles.signer('kubernetes', dynamic?.spec.apiServer?.certificates[0]),
    'kube-apiserver to kubelets': roles.signer('kubernetes', dynamic?.spec.kubeletClient?.certificates[0]),
    'aggregator issuing': list('kubernetes-aggregator', root?.spec.aggregator?.certificates),
    // Talos before 1.14 has no list of accepted aggregator CAs.
    'aggregator accepted': list(
      'kubernetes-aggregator',
      aggregator?.length ? aggregator : root?.spec.aggregator?.certificates,
    ),
    'front proxy certificate': roles.signer('kubernetes-aggregator', dynamic?.spec.frontProxy?.certificates[0]),
    'etcd bundle': list('etcd', etcdRoot?.spec.ca?.certificates),
    'etcd server certificate': roles.signer('etcd', etcd?.spec.server?.certificates[0]),
    'etcd peer certificate': roles.signer('etcd', etcd?.spec.peer?.certificates[0]),
    'kube-apiserver to etcd': roles.signer('etcd', etcd?.spec.apiServer?.certificates[0]),
  };
}

/** Reads the kubelet's client certificate, and discards the private key that is in the same file. */
async function kubeletClient(client: TalosMachine): Promise<Certificate | undefined> {
  try {
    const text = (await client.readFile(KUBELET_CLIENT_FILE)).toString('utf8');
    const [pem] = /-----BEGIN CERTIFICATE-----[^-]*-----END CERTIFICATE-----\n/.exec(text) ?? [];
    return pem === undefined ? undefined : parseCertificates(pem)[0];
  } catch (error) {
    if (isTalosError(error, 'not-found')) return undefined;
    throw error;
  }
}

/** A TLS port to probe for its server certificate and for the client CAs that it accepts. */
interface Port {
  readonly name: string;
  readonly port: number;
  readonly target: CaTarget;
  readonly alpn: readonly string[];
  /** Whether the port checks client certificates in TLS. If not, it refuses them in HTTP or requests none. */
  readonly asks: boolean;
}

const APID: Port = { name: 'apid', port: 50_000, target: 'talos', alpn: ['h2'], asks: true };
const PLANE_PORTS: readonly Port[] = [
  { name: 'trustd', port: 50_001, target: 'talos', alpn: ['h2'], asks: false },
  { name: 'kube-apiserver', port: 6443, target: 'kubernetes', alpn: ['h2'], asks: false },
  // This port serves only gRPC, because Talos moves etcd's HTTP/1.1 to another port (`--listen-client-http-urls`).
  { name: 'etcd', port: 2379, target: 'etcd', alpn: ['h2'], asks: true },
  { name: 'etcd peer port', port: 2380, target: 'etcd', alpn: [], asks: true },
];

/** A server that answers 401 to clients that it cannot authenticate. */
interface HttpServer {
  readonly name: string;
  readonly port: number;
  readonly path: string;
  readonly target: CaTarget;
  readonly headers?: Readonly<Record<string, string>>;
}

const KUBELET: HttpServer = { name: 'kubelet', port: 10_250, path: '/pods', target: 'kubernetes' };
const PLANE_SERVERS: readonly HttpServer[] = [
  { name: 'kube-apiserver', port: 6443, path: '/api/v1/namespaces/default', target: 'kubernetes' },
  {
    name: 'kube-apiserver behind a front proxy',
    port: 6443,
    path: '/api/v1/namespaces/default',
    target: 'kubernetes-aggregator',
    headers: { 'X-Remote-User': 'ichor-probe', 'X-Remote-Group': 'system:masters' },
  },
];

/**
 * Probes over new connections which certificates the processes serve and accept. This shows which CAs they have loaded.
 */
export async function readShown(
  means: FactMeans,
  { address, role }: { readonly address: string; readonly role: 'controlplane' | 'worker' },
): Promise<Facts> {
  const isPlane = role === 'controlplane';
  const ports = isPlane ? [APID, ...PLANE_PORTS] : [APID];
  const servers = isPlane ? [KUBELET, ...PLANE_SERVERS] : [KUBELET];
  const found = await Promise.all([
    ...ports.map((port) => readPort(means, address, port)),
    ...servers.map((server) => readServer(means, address, server)),
  ]);
  return Object.assign({}, ...found) as Facts;
}

async function readPort(means: FactMeans, address: string, { name, port, target, alpn, asks }: Port): Promise<Facts> {
  const authorities = means.roles.of(target);
  const trust = authorities.map(([, ca]) => ca.certificate);
  const tried = await Promise.all(
    authorities.map(async ([role, ca]) => {
      const credentials = await leafOf(means, target, ca);
      const shown = asks ? { credentials } : {};
      return { role, ...(await means.connections.probeTls({ host: address, port, trust, alpn, ...shown })) };
    }),
  );
  const chain = tried.find((each) => each.chain.length > 0)?.chain;
  const isUnknown = tried.some(({ verdict }) => verdict !== 'accepted' && verdict !== 'untrusted-client');
  const taken = tried.filter(({ verdict }) => verdict === 'accepted').map(({ role }) => role);
  return {
    [`${name} serves`]: chain === undefined ? UNKNOWN : means.roles.signer(target, chain[0]),
    ...(asks ? { [`${name} takes`]: isUnknown ? UNKNOWN : taken.join(' ') || '-' } : {}),
  };
}

async function readServer(means: FactMeans, address: string, server: HttpServer): Promise<Facts> {
  const { name, target, port, path, headers } = server;
  const tried = await Promise.all(
    means.roles.of(target).map(async ([role, ca]) => {
      const credentials = await leafOf(means, target, ca);
      const outcome = await means.connections.probeHttps({
        address,
        port,
        path,
        credentials,
        ...(headers && { headers }),
      });
      return { role, outcome };
    }),
  );
  const isUnknown = tried.some(({ outcome }) => outcome.kind === 'unreachable' || outcome.kind === 'failed');
  // An authenticated client without permissions gets a status other than 401.
  const taken = tried.filter(({ outcome }) => outcome.kind === 'answered' && outcome.status !== 401);
  return { [`${name} takes`]: isUnknown ? UNKNOWN : taken.map(({ role }) => role).join(' ') || '-' };
}

/** The validity of the client certificates for probes. It is longer than any recorded rotation. */
const TRIAL_VALIDITY_MS = 12 * 3_600_000;

const leaves = new WeakMap<FactMeans, Map<string, ReturnType<IssueLeaf>>>();

/** Returns one client certificate per CA for the whole recording. It has no permissions and is kept only in memory. */
function leafOf(means: FactMeans, target: CaTarget, ca: Parameters<IssueLeaf>[0]): ReturnType<IssueLeaf> {
  const mine = leaves.get(means) ?? new Map<string, ReturnType<IssueLeaf>>();
  leaves.set(means, mine);
  const known = mine.get(ca.certificate.fingerprint);
  if (known !== undefined) return known;
  const now = means.now();
  // API servers accept a front-proxy certificate only if it has an allowed name.
  const profile =
    target === 'kubernetes-aggregator' ? frontProxyClientProfile({ now }) : probeProfile({ now, usage: 'client' });
  const made = means.issueLeaf(ca, { ...profile, validityMs: TRIAL_VALIDITY_MS });
  mine.set(ca.certificate.fingerprint, made);
  return made;
}
