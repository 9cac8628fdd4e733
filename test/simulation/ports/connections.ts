import type { Connections, HttpsOutcome, HttpsProbe } from '../../../internal/engine/index.ts';
import { isListening } from '../../../internal/simulator/api-server-health.ts';
import { compactEtcd } from '../../../internal/simulator/etcd-disk.ts';
import { etcdGet, etcdPut } from '../../../internal/simulator/etcd-kv.ts';
import type { SimMachine } from '../../../internal/simulator/machine.ts';
import type { Mint } from '../../../internal/simulator/mint.ts';
import { servingIssuer } from '../../../internal/simulator/transitions.ts';
import type { World } from '../../../internal/simulator/world.ts';
import { type EtcdClient, EtcdError, type EtcdOptions } from '../../../pkg/etcd/index.ts';
import { NO_CERTIFICATE_SENT } from '../../../pkg/net/index.ts';
import type { Certificate, TokenProbe } from '../../../pkg/pki/index.ts';
import { isWithheld } from '../../../pkg/pki/index.ts';
import type { TlsProbe, TlsProbeOptions, TrustdProbeOptions } from '../../../pkg/talos/index.ts';
import { anchorOf } from './client-chain.ts';
import { type FaultPlan, never, type SimProcess } from './faults.ts';
import { createSimKube } from './kube-client.ts';
import { createSimTalos } from './talos-client.ts';
import { tapped } from './wire.ts';

/** Creates the connections from one Ichor process to the simulated cluster. */
export function createSimConnections(world: World<Mint>, process: SimProcess, faults: FaultPlan): Connections {
  const connections: Connections = {
    talos: ({ trust, credentials, ...route }) =>
      createSimTalos({ world, process, faults, ...route, identity: { trust, credentials } }),
    kube: (options) => createSimKube({ world, process, faults, options }),
    etcd: async (options) => (process.isDead ? never() : connectEtcd(world, { process, faults }, options)),
    probeTls: async (options) => (process.isDead ? never() : probeTls(world, options)),
    probeHttps: async (probe) => (process.isDead ? never() : probeHttps(world, probe)),
    probeTrustd: async (options) => (process.isDead ? never() : probeTrustd(world, options)),
  };
  return tapped(connections, faults.log);
}

/** Connects to etcd's client port, with the same TLS handshake as a probe. */
function connectEtcd(
  world: World<Mint>,
  { process, faults }: { readonly process: SimProcess; readonly faults: FaultPlan },
  { host, trust, credentials }: EtcdOptions,
): EtcdClient {
  const unavailable = (why: string): EtcdError =>
    new EtcdError('unavailable', `cannot reach etcd at ${host}:2379: ${why}`);
  const { verdict, detail } = probeTls(world, { host, port: 2379, trust, credentials });
  if (verdict !== 'accepted') throw unavailable(detail);
  const change = <T>(name: string, perform: () => T): Promise<T> =>
    faults.make(process, {
      name,
      deadlineMs: 30_000,
      perform,
      canLand: () => world.at(host)?.isUp === true,
      refusal: () => unavailable('etcdserver: leader changed'),
      silence: () => unavailable('no reply'),
    });
  return {
    compact: () => change('etcd Compact', () => compactEtcd(world)),
    update: (key, edit) =>
      change('etcd Txn', () => {
        const entry = etcdGet(world, key);
        const value = entry && edit(entry);
        if (value !== undefined) etcdPut(world, { key, value });
        return value !== undefined;
      }),
    [Symbol.dispose]() {},
  };
}

/** A TLS listener: the issuer of its serving certificate, and the client CAs that it accepts. */
interface Endpoint {
  readonly issuer: string;
  /** Undefined if the listener requests no client certificate. */
  readonly accepts: readonly string[] | undefined;
}

function isReachable(world: Pick<World, 'at' | 'closedPorts' | 'firewalled'>, host: string, port: number): boolean {
  const machine = world.at(host);
  return (
    machine?.isUp === true &&
    !machine.isCutOff &&
    !world.closedPorts.includes(port) &&
    !world.firewalled.includes(machine.name)
  );
}

function endpointOf(world: World, host: string, port: number): Endpoint | undefined {
  const machine = world.at(host);
  if (machine === undefined || !isReachable(world, host, port)) return undefined;
  const { api, plane } = machine;
  const prints = (certificates: readonly Certificate[]): string[] => certificates.map((each) => each.fingerprint);
  if (port === 50_000) {
    return machine.apid.state === 'serving' ? { issuer: api.issuer, accepts: prints(api.accepted) } : undefined;
  }
  if (plane === undefined) return undefined;
  if (port === 50_001) return { issuer: api.issuer, accepts: undefined };
  if (port === plane.apiServer.port) {
    return isListening(world, machine) ? { issuer: servingIssuer(machine), accepts: undefined } : undefined;
  }
  if (port === 2379 || port === 2380) {
    return plane.etcd.isRunning ? { issuer: plane.etcdLeaf, accepts: plane.etcd.pool } : undefined;
  }
  return undefined;
}

function probeTls(world: World<Mint>, options: TlsProbeOptions): TlsProbe {
  const { host, port, trust, credentials } = options;
  if (port === 10_250 && world.at(host)?.kubelet.isRunning === true && isReachable(world, host, port)) {
    // A kubelet serves a certificate that it signed itself.
    return { verdict: 'untrusted-server', detail: 'DEPTH_ZERO_SELF_SIGNED_CERT', chain: [], tookMs: 1 };
  }
  const endpoint = endpointOf(world, host, port);
  if (endpoint === undefined) {
    return { verdict: 'unreachable', detail: `connect ECONNREFUSED ${host}:${port}`, chain: [], tookMs: 1 };
  }
  const chain = world.mint.pair(endpoint.issuer as never).certificates;
  if (!trust.some((ca) => ca.fingerprint === endpoint.issuer)) {
    return { verdict: 'untrusted-server', detail: 'UNABLE_TO_VERIFY_LEAF_SIGNATURE', chain, tookMs: 1 };
  }
  if (endpoint.accepts !== undefined && credentials !== undefined && isWithheld(credentials.certificate))
    return { verdict: 'withheld', detail: NO_CERTIFICATE_SENT, chain, tookMs: 1 };
  const issuer = credentials && anchorOf(world.mint, credentials);
  if (endpoint.accepts !== undefined && !endpoint.accepts.includes(issuer ?? '')) {
    return { verdict: 'untrusted-client', detail: 'tlsv1 alert unknown ca', chain, tookMs: 1 };
  }
  return { verdict: 'accepted', detail: 'TLSv1.3 h2', chain, tookMs: 1 };
}

function probeTrustd(world: World<Mint>, { host, port = 50_001, trust, token }: TrustdProbeOptions): TokenProbe {
  const { verdict, detail } = probeTls(world, { host, port, trust });
  if (verdict !== 'accepted') return { outcome: verdict === 'unreachable' ? verdict : 'unknown', message: detail };
  return world.at(host)?.join.secrets.talosToken?.equals(token)
    ? { outcome: 'accepted', message: 'trustd went on to read the CSR' }
    : { outcome: 'refused', message: 'Unauthenticated' };
}

function probeHttps(world: World<Mint>, probe: HttpsProbe): HttpsOutcome {
  const machine = world.at(probe.address);
  const issuer = world.mint.issuerOf(probe.credentials.certificate);
  const down: HttpsOutcome = { kind: 'unreachable', message: `connect ECONNREFUSED ${probe.address}:${probe.port}` };
  if (machine === undefined || !isReachable(world, probe.address, probe.port)) return down;
  if (probe.port === 10_250) {
    if (!machine.kubelet.isRunning) return down;
    return { kind: 'answered', status: machine.kubelet.trust.includes(issuer as never) ? 200 : 401 };
  }
  if (probe.port !== machine.plane?.apiServer.port || !isListening(world, machine)) return down;
  return { kind: 'answered', status: authenticates(machine, probe, issuer) ? 200 : 401 };
}

/**
 * Whether the API server authenticates the probe, as a user by the client CA or as a front proxy by the aggregator CA.
 */
function authenticates(machine: SimMachine, probe: HttpsProbe, issuer: string | undefined): boolean {
  const { kubernetes, aggregator } = machine.taken;
  const isProxy = probe.headers?.['X-Remote-User'] !== undefined;
  const accepted = isProxy ? aggregator?.accepted : kubernetes?.accepted;
  return (accepted ?? []).some((ca) => ca.fingerprint === issuer);
}
