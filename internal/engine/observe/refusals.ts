import type { CaTarget } from '../../../api/v1alpha1/index.ts';
import type { Clock } from '../../../pkg/clock/index.ts';
import { joinAddress } from '../../../pkg/net/index.ts';
import {
  type CertificateAndKey,
  etcdClientProfile,
  frontProxyClientProfile,
  kubernetesAdminProfile,
  type LeafProfile,
  ownTalosProfile,
} from '../../../pkg/pki/index.ts';
import type { TlsProbe } from '../../../pkg/talos/index.ts';
import type { MachineObservation, RefusalProof } from '../../rotation/observation.ts';
import type { IssueLeaf } from '../identities.ts';
import type { ListedMachine } from '../machines.ts';
import { type CaChange, changesOf } from '../material.ts';
import type { ClusterState, Connections } from '../ports.ts';
import { REPORTS, reportsOnlyNew, type ServiceReport } from './reported.ts';

/** The input for verifying that old credentials are refused. */
export interface RefusalInput {
  readonly connections: Connections;
  readonly clock: Clock;
  readonly state: ClusterState;
  readonly machines: readonly Located[];
  /** What the nodes report. It replaces the probe of a port that this host cannot reach. */
  readonly reported?: readonly MachineObservation[];
  readonly issueLeaf: IssueLeaf;
}

/** The input for trying an old credential on one service of one node. */
interface Attempt {
  readonly connections: Connections;
  readonly clock: Pick<Clock, 'now'>;
  readonly change: CaChange;
  readonly old: CertificateAndKey;
  readonly place: Place;
}

/** A service that listens on every node or on every control plane, and how it must refuse an old credential. */
interface Endpoint {
  readonly what: string;
  readonly on: 'all' | 'controlplane';
  /** `configured` means the kube-apiserver port in the node's config. */
  readonly port: number | 'configured';
  readonly alpn: readonly string[];
  readonly report: ServiceReport;
  readonly trial: (attempt: Attempt) => Promise<Tried>;
}

/** The result of an attempt, without its place. */
type Tried = Pick<RefusalProof, 'what' | 'outcome' | 'message'>;

/** An endpoint of one machine. */
interface Place extends Pick<Endpoint, 'what' | 'alpn'> {
  readonly port: number;
  readonly machine: Located;
}

/** Where a certificate of the old CA must be refused, per target. */
interface Trials {
  readonly profile: (options: { now: number }) => LeafProfile;
  readonly where: readonly Endpoint[];
}

/**
 * Tries a certificate from each old CA at every endpoint that once accepted it, each over a new connection. TLS 1.3
 * rejects a client certificate only after the handshake, so every probe also reads. Kubernetes rejects it in HTTP, so
 * those probes send a request. An unreachable endpoint proves nothing and is reported as such.
 */
export async function observeRefusals(input: RefusalInput): Promise<RefusalProof[]> {
  const proofs = await Promise.all(changesOf(input.state).map((change) => tryEverywhere(input, change)));
  return proofs.flat();
}

async function tryEverywhere(input: RefusalInput, change: CaChange): Promise<RefusalProof[]> {
  const trials = TRIALS[change.target];
  const old = await input.issueLeaf(change.old, {
    ...trials.profile({ now: input.clock.now() }),
    validityMs: 3_600_000,
    // The old CA may have been replaced because it is expired or invalid. Its certificates must still be refused.
    anySigner: true,
  });
  const { connections, clock } = input;
  const ca = { old: change.old.certificate.fingerprint, new: change.new.certificate.fingerprint };
  const runs = trials.where.flatMap((endpoint) =>
    machinesWith(endpoint, input.machines).map(async (machine): Promise<RefusalProof> => {
      const place = placeOn(endpoint, machine);
      if (place === undefined) return unlocated(endpoint, machine);
      const proof = await endpoint.trial({ connections, clock, change, old, place });
      const seen = input.reported?.find(({ name }) => name === machine.name);
      // Treat an unclear result as unreachable if the node is only reached through another one. A different machine may
      // have answered at its address.
      const isOutOfReach = proof.outcome === 'unreachable' || (proof.outcome === 'unknown' && seen?.via !== undefined);
      const about = { where: textOf(place), label: `${endpoint.what} of ${machine.name}` };
      if (!isOutOfReach || !reportsOnlyNew(endpoint.report, seen, ca)) return { ...about, ...proof };
      const message = `not reachable from this host; the node's ${endpoint.report.source} has the new CA and not the old one`;
      return { ...about, what: proof.what, outcome: 'indirect', message };
    }),
  );
  return (await Promise.all(runs)).map((proof) => ({ target: change.target, ...proof }));
}

/**
 * The result for an endpoint whose port is unknown. The default port is not probed, because another service may listen
 * there.
 */
function unlocated({ what }: Endpoint, { name, address }: Located): RefusalProof {
  const label = `${what} of ${name}`;
  const where = `${label} (${address})`;
  return {
    ...{ what: `old client certificate at ${where}`, where, label },
    outcome: 'unknown',
    message: 'its configuration could not be read, so the port is not known',
  };
}

function machinesWith<M extends Located>({ on }: Endpoint, machines: readonly M[]): readonly M[] {
  return machines.filter((machine) => on === 'all' || machine.role === 'controlplane');
}

/** The address of the endpoint on this node; `undefined` if that depends on a config that could not be read. */
function placeOn({ what, alpn, port: given, report }: Endpoint, node: Located): Place | undefined {
  const machine = report === REPORTS.etcd ? { ...node, address: node.etcdAddress ?? node.address } : node;
  const port = given === 'configured' ? machine.apiServerPort : given;
  return port === undefined ? undefined : { what, alpn, port, machine };
}

/** A node and the addresses of its services. */
export interface Located extends Pick<ListedMachine, 'name' | 'address' | 'role'> {
  /** The port of the node's kube-apiserver; `undefined` if its config was not read. */
  readonly apiServerPort: number | undefined;
  /** Where its etcd listens, if not on `address`. */
  readonly etcdAddress?: string;
}

/** Takes a node's addresses and ports from its observation. */
export function locate({ name, address, role, talos }: MachineObservation): Located {
  const { apiServerPort, etcd } = talos.known ? talos.value : {};
  const advertised = (etcd?.known === true && etcd.value.addresses) || [];
  const etcdAddress = advertised.includes(address) ? undefined : advertised[0];
  return { name, address, role, apiServerPort, ...(etcdAddress !== undefined && { etcdAddress }) };
}

/**
 * The input for checking which endpoints are reachable. A port that a node's config sets is skipped if that config was
 * not read.
 */
export interface ReachabilityInput {
  readonly connections: Connections;
  readonly machines: readonly Located[];
  readonly targets: readonly CaTarget[];
}

/** A port that this host cannot reach. */
export interface UnreachableEndpoint {
  readonly port: number;
  /** For example `etcd of cp1 (10.0.0.1:2379)`. */
  readonly where: string;
}

/**
 * The endpoints of these targets that this host cannot reach now. The probe presents no certificate and trusts none, so
 * any TLS server counts as reachable. The plan uses this, so that users learn of a closed port before Finalizing.
 */
export async function unreachableEndpoints({
  connections,
  machines,
  targets,
}: ReachabilityInput): Promise<UnreachableEndpoint[]> {
  const asked = new Map<string, Promise<UnreachableEndpoint | undefined>>();
  for (const endpoint of targets.flatMap((target) => TRIALS[target].where)) {
    for (const machine of machinesWith(endpoint, machines)) {
      const place = placeOn(endpoint, machine);
      if (place === undefined) continue;
      const { address: host } = place.machine;
      const { port, alpn } = place;
      // Two targets may use the same port.
      if (asked.has(`${host} ${port}`)) continue;
      const probe = connections.probeTls({ host, port, alpn, trust: [] });
      asked.set(
        `${host} ${port}`,
        probe.then((found) => (isUnreachable(found) ? { port, where: textOf(place) } : undefined)),
      );
    }
  }
  const found = await Promise.all(asked.values());
  return found.filter((each) => each !== undefined);
}

/** Whether the connection failed or the server sent nothing, as with a closed or filtered port. */
function isUnreachable({ verdict, chain }: TlsProbe): boolean {
  return verdict === 'unreachable' || (verdict === 'timeout' && chain.length === 0);
}

function textOf({ what, port, machine: { name, address } }: Place): string {
  return `${what} of ${name} (${joinAddress({ host: address, port })})`;
}

const TRIALS: Readonly<Record<CaTarget, Trials>> = {
  talos: {
    profile: ownTalosProfile,
    where: [
      { what: 'apid', report: REPORTS.apid, on: 'all', port: 50_000, alpn: ['h2'], trial: clientRefused },
      { what: 'trustd', report: REPORTS.trustd, on: 'controlplane', port: 50_001, alpn: ['h2'], trial: serverRefused },
    ],
  },
  kubernetes: {
    profile: kubernetesAdminProfile,
    where: [
      {
        what: 'kube-apiserver',
        report: REPORTS.apiServer,
        on: 'controlplane',
        port: 'configured',
        alpn: [],
        trial: requestRefused('/api/v1/namespaces/default'),
      },
      { what: 'kubelet', report: REPORTS.kubelet, on: 'all', port: 10_250, alpn: [], trial: requestRefused('/pods') },
    ],
  },
  etcd: {
    profile: etcdClientProfile,
    where: [
      // Offer only HTTP/2. Talos serves etcd's HTTP/1.1 on another port (`--listen-client-http-urls`), and this port
      // disconnects any client that does not offer HTTP/2.
      { what: 'etcd', report: REPORTS.etcd, on: 'controlplane', port: 2379, alpn: ['h2'], trial: clientRefused },
      { what: 'etcd peers', report: REPORTS.etcd, on: 'controlplane', port: 2380, alpn: [], trial: clientRefused },
    ],
  },
  'kubernetes-aggregator': {
    profile: frontProxyClientProfile,
    where: [
      {
        what: 'kube-apiserver as front proxy',
        report: REPORTS.frontProxy,
        on: 'controlplane',
        port: 'configured',
        alpn: [],
        trial: requestRefused('/api/v1/namespaces/default', {
          'X-Remote-User': 'ichor-probe',
          'X-Remote-Group': 'system:masters',
        }),
      },
    ],
  },
};

/** The server must refuse the old client certificate in TLS. */
async function clientRefused(attempt: Attempt): Promise<Tried> {
  const { connections, change, old, place } = attempt;
  const { port, alpn, machine } = place;
  const trust = [change.new.certificate];
  const outcome = await connections.probeTls({ host: machine.address, port, trust, credentials: old, alpn });
  const what = `old client certificate at ${textOf(place)}`;
  return proofOf(attempt, { what, outcome, refusal: 'untrusted-client' });
}

/**
 * A client that trusts only the old CA must reject the server, which shows that it no longer serves a certificate from
 * that CA.
 */
async function serverRefused(attempt: Attempt): Promise<Tried> {
  const { connections, change, place } = attempt;
  const { port, alpn, machine } = place;
  const outcome = await connections.probeTls({ host: machine.address, port, trust: [change.old.certificate], alpn });
  const what = `trust in the old CA alone at ${textOf(place)}`;
  return proofOf(attempt, { what, outcome, refusal: 'untrusted-server' });
}

/** The server must answer 401 to the old client certificate, or refuse it in TLS. */
function requestRefused(path: string, headers: Readonly<Record<string, string>> = {}) {
  return async ({ connections, old, place }: Attempt): Promise<Tried> => {
    const { port, machine } = place;
    const { address } = machine;
    const outcome = await connections.probeHttps({ address, port, path, credentials: old, headers });
    const what = `old client certificate at ${textOf(place)}`;
    if (outcome.kind === 'unreachable') return { what, outcome: 'unreachable', message: outcome.message };
    if (outcome.kind === 'failed') return { what, outcome: 'unknown', message: outcome.message };
    if (outcome.kind === 'untrusted-client') return { what, outcome: 'refused', message: outcome.message };
    return { what, outcome: verdictOf(outcome.status), message: `HTTP ${outcome.status}` };
  };
}

/**
 * 401 means that the certificate was refused. A server that is busy, starting or stopping (429, 5xx) may respond before
 * it authenticates the client. Any other status means that the certificate was accepted.
 */
function verdictOf(status: number): RefusalProof['outcome'] {
  if (status === 401) return 'refused';
  return status === 429 || status >= 500 ? 'unknown' : 'accepted';
}

/** The actual and the expected result of one handshake. */
interface Handshake {
  readonly what: string;
  readonly outcome: TlsProbe;
  readonly refusal: 'untrusted-client' | 'untrusted-server';
}

function proofOf({ change, clock }: Attempt, { what, outcome, refusal }: Handshake): Tried {
  const { verdict, reason, detail } = outcome;
  if (verdict === 'accepted') return { what, outcome: 'accepted', message: 'the connection was accepted' };
  if (verdict === refusal && reason === 'wrong-name') {
    // The name is verified last, so a name mismatch means that the CA was accepted.
    return { what, outcome: 'accepted', message: `it serves a certificate of the old CA (${detail})` };
  }
  if (verdict === refusal && !isForItsTime(outcome, change, clock.now()))
    return { what, outcome: 'refused', message: detail };
  const kind = isUnreachable(outcome) ? 'unreachable' : 'unknown';
  return { what, outcome: kind, message: `${verdict}: ${detail}` };
}

/**
 * Whether a certificate was rejected for its validity period. Go and OpenSSL may check that before the CA, so with a
 * wrong clock the rejection says nothing about trust.
 */
export function isForItsTime({ reason }: TlsProbe, change: CaChange, now: number): boolean {
  return (reason === 'expired' || reason === 'not-yet-valid') && now < change.old.certificate.notAfter;
}
