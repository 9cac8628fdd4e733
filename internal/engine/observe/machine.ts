import { isIP } from 'node:net';
import { type NodeView, whyNotReady } from '../../../pkg/kube/index.ts';
import { talosHas } from '../../../pkg/machineconfig/index.ts';
import { splitAddress } from '../../../pkg/net/index.ts';
import { type Certificate, type Fingerprint, verifyChain } from '../../../pkg/pki/index.ts';
import {
  API_CERTIFICATES,
  type CertificatesOfKey,
  ETCD_CERTIFICATES,
  ETCD_ROOT,
  type EtcdStatus,
  KUBELET_SECRETS,
  KUBERNETES_ROOT,
  OS_ROOT,
  type TalosMachine,
} from '../../../pkg/talos/index.ts';
import type {
  EtcdReading,
  MachineObservation,
  NodeReading,
  PkiReading,
  TalosReading,
} from '../../rotation/observation.ts';
import { authoritiesOf } from '../identities.ts';
import type { ListedMachine } from '../machines.ts';
import type { ClusterState } from '../ports.ts';
import type { Session } from '../session.ts';
import { readingOf } from '../unknown.ts';
import { readApiServer } from './api-server.ts';
import { readEtcdRestart } from './etcd-restart.ts';
import { clockAheadMs, type Heartbeats } from './heartbeats.ts';
import { readApiServerContainers, serviceOf } from './processes.ts';
import type { RebootRiskReader } from './reboot-risks.ts';
import { readConfigFile, readSavedConfig } from './saved-config.ts';
import { lacksServingCertificate, usesServerTlsBootstrap } from './serving-certificate.ts';
import type { ConfigReader, ReadConfig, ReplacedCas } from './standing.ts';
import { readVirtualIp } from './virtual-ip.ts';

/** The input for observing one node. */
export interface MachineInput {
  readonly session: Session;
  readonly state: ClusterState;
  readonly machine: ListedMachine;
  readonly configs: ConfigReader;
  /** The CAs that earlier operations have replaced. */
  readonly replaced: ReplacedCas;
  readonly heartbeats: Heartbeats;
  readonly now: number;
  /** The UIDs of the operations whose cordons count as ours. A cordoned Node carries such a UID. */
  readonly owners: readonly string[];
  /** Set if the operation reboots control planes. */
  readonly risks?: RebootRiskReader | undefined;
}

/** Reads one machine over its own APIs; what cannot be read is unknown. */
export async function observeMachine(input: MachineInput): Promise<MachineObservation> {
  const { session, machine, risks } = input;
  const isPlane = machine.role === 'controlplane';
  // Evaluate the Node first. After a slow Talos API call, its Lease would look older than it was when it was read.
  const node = observeNode(input);
  const talos = await readingOf(() => session.talos(machine, (client) => readTalos(client, input)));
  if (talos.known && talos.value.apiServerPort !== undefined) session.listensOn(machine, talos.value.apiServerPort);
  const via = session.via(machine);
  const rebootRisks = isPlane && talos.known && risks && (await readingOf(() => session.talos(machine, risks)));
  return {
    ...(via !== undefined && { via }),
    name: machine.name,
    address: machine.address,
    role: machine.role,
    talos,
    ...(rebootRisks && { rebootRisks }),
    // Check readiness after listing the containers. Otherwise an API server that is about to exit could answer for the
    // new one.
    ...(isPlane
      ? {
          apiServer: talos.known
            ? await readingOf(() => readApiServer({ ...input, running: talos.value.apiServers ?? [] }))
            : talos,
        }
      : {}),
    node,
  };
}

type NodeInput = Pick<MachineInput, 'machine' | 'now' | 'owners' | 'heartbeats'>;

/** The state of a machine's Node, from the node list. It makes no call. */
export function observeNode(input: NodeInput): MachineObservation['node'] {
  const { node } = input.machine;
  return { known: true, value: node && toNode(node, input) };
}

function toNode(node: NodeView, { now, owners, heartbeats }: NodeInput): NodeReading {
  const nodeTime = heartbeats.nodeTime(node, now);
  const why = whyNotReady(node, { now: nodeTime });
  return {
    name: node.name,
    uid: node.uid,
    ready: why === undefined,
    readyMessage: why ?? 'Ready',
    kubeletVersion: node.kubeletVersion,
    bootId: node.bootId,
    clockAheadMs: clockAheadMs(node, nodeTime, now),
    cordoned: node.unschedulable,
    cordonedByUs: node.cordonedBy !== undefined && owners.includes(node.cordonedBy),
  };
}

async function readTalos(
  client: TalosMachine,
  { machine, state, configs, replaced }: MachineInput,
): Promise<TalosReading> {
  const isPlane = machine.role === 'controlplane';
  const release = client.version();
  const restartsEtcd = release.then(({ tag }) => isPlane && talosHas(tag, 'etcdRestartsItself'));
  const [version, readsEtcdLast, bootId, active, file, services, pki, plane] = await Promise.all([
    release,
    restartsEtcd,
    client.bootId(),
    client.configuration('active'),
    readConfigFile(client),
    client.services(),
    readPki(client, state, isPlane),
    isPlane ? readPlane(client, restartsEtcd) : undefined,
  ]);
  const text = active.config.expose();
  const apidStartedAt = serviceOf(services, 'apid').startedAt;
  const read = configs.read(text, { state, replaced }, `the configuration of ${machine.name}`);
  const { digest, standing, unfit, apiServerPort, shutdownDelayMs } = read;
  const newCa = standing.kubernetes.stage === 'Dropping' ? state.record?.targets.kubernetes?.certificate : undefined;
  const lacksCertificate =
    newCa !== undefined && (await lacksServingCertificate(client, text, (leaf) => signedBy(leaf, newCa)));
  return {
    version: version.tag.replace(/^v/, ''),
    bootId,
    configDigest: digest,
    ...(await readSavedConfig(client, { ...active, digest }, file)),
    standing,
    ...(unfit === undefined ? {} : { unfit }),
    ...(hasOtherRole(machine, read) && { hasOtherRole: true }),
    ...(apiServerPort === undefined ? {} : { apiServerPort }),
    ...(shutdownDelayMs > 0 && { shutdownDelayMs }),
    ...(isPlane &&
      read.virtualIps.length > 0 && { virtualIp: await readVirtualIp(client, machine.name, read.virtualIps) }),
    ...(isPlane && { cluster: read.cluster }),
    ...(isPlane && isHostOf(machine, read.endpointHost) && { isClusterEndpoint: true }),
    ...(usesServerTlsBootstrap(text) && { usesServerTlsBootstrap: true }),
    ...(read.podsHaveTalosAccess && { podsHaveTalosAccess: true }),
    ...(read.guests && { guests: read.guests }),
    ...(lacksCertificate && { lacksServingCertificate: true }),
    pki,
    ...(apidStartedAt !== undefined && { apidStartedAt }),
    bootedAt: serviceOf(services, 'machined').startedAt,
    kubelet: serviceOf(services, 'kubelet'),
    ...(plane === undefined ? {} : { etcdService: serviceOf(services, 'etcd'), ...plane }),
    ...(readsEtcdLast && (await readAfterEtcdRestart(client, read.etcdCas))),
  };
}

/** An endpoint that stands in for a Node has no label. */
function hasOtherRole({ node, role }: ListedMachine, config: ReadConfig): boolean {
  return node !== undefined && config.role !== role;
}

/**
 * Whether `host` is a name or an address of this node. Names are not resolved, because this host's DNS may differ from
 * the cluster's.
 */
export function isHostOf(
  { name, address, otherAddresses = [] }: Pick<ListedMachine, 'name' | 'address' | 'otherAddresses'>,
  host: string | undefined,
): boolean {
  if (host === undefined) return false;
  return [name, address, ...otherAddresses].includes(host) || (isIP(host) === 0 && host.startsWith(`${name}.`));
}

/**
 * Reads whether an etcd restart is due, and only then etcd's health. In the other order, the health could be that of
 * the process from before the restart. An etcd that is not running is not asked: Talos would hold the call until the
 * restart is over, and the kubelet could not be restarted meanwhile.
 */
async function readAfterEtcdRestart(
  client: TalosMachine,
  configured: readonly Fingerprint[],
): Promise<Pick<TalosReading, 'etcdRestart' | 'etcdService' | 'etcd'>> {
  const etcdRestart = await readEtcdRestart(client, configured);
  const etcdService = serviceOf(await client.services(), 'etcd');
  return {
    etcdRestart,
    etcdService,
    etcd: etcdService.running ? await readingOf(() => readEtcd(client)) : ETCD_STOPPED,
  };
}

const ETCD_STOPPED = { known: false, why: 'unreachable', message: 'its etcd service is not running' } as const;

async function readPlane(
  client: TalosMachine,
  readsEtcdLast: Promise<boolean>,
): Promise<Pick<TalosReading, 'etcd' | 'apiServers' | 'apiServerPods'>> {
  const [etcd, containers] = await Promise.all([
    readsEtcdLast.then((isLast) => (isLast ? undefined : readingOf(() => readEtcd(client)))),
    readApiServerContainers(client),
  ]);
  return { ...(etcd && { etcd }), ...containers };
}

async function readEtcd(client: TalosMachine): Promise<EtcdReading> {
  const [status, members, alarms] = await Promise.all([
    client.etcd.status(),
    client.etcd.members(),
    client.etcd.alarms(),
  ]);
  const urls = members.find(({ id }) => id === status.memberId)?.peerUrls ?? [];
  const addresses = urls
    .map((url) => splitAddress(URL.parse(url)?.host ?? '', 0).host)
    .filter((host) => isIP(host) !== 0);
  // etcd lists the lack of a leader beside its alarms, but that cannot be disarmed.
  const errors = status.errors.filter((error) => status.leader !== undefined || !error.endsWith('no leader'));
  return {
    ...(addresses.length > 0 && { addresses }),
    memberId: status.memberId,
    leaderId: status.leader,
    size: sizeOf(status),
    members: members.map(({ id, name, learner }) => ({ id, name, learner })),
    alarms: [...alarms.map(({ alarm, memberId }) => `${alarm} of member ${memberId}`), ...errors],
  };
}

/** The size of an etcd member's database. */
export function sizeOf({ databaseBytes, databaseBytesInUse }: EtcdStatus): NonNullable<EtcdReading['size']> {
  return { bytes: Number(databaseBytes), inUseBytes: Number(databaseBytesInUse) };
}

async function readPki(client: TalosMachine, state: ClusterState, isPlane: boolean): Promise<PkiReading> {
  const [osRoot, api, kubelet, plane] = await Promise.all([
    client.get(OS_ROOT),
    client.get(API_CERTIFICATES),
    client.get(KUBELET_SECRETS),
    isPlane
      ? Promise.all([client.get(KUBERNETES_ROOT), client.get(ETCD_ROOT), client.get(ETCD_CERTIFICATES)])
      : undefined,
  ]);
  const talosAuthorities = authoritiesOf(state, 'talos');
  const [kubernetes, etcdRoot, etcd] = plane ?? [];
  const root = kubernetes?.spec;
  const leaves = [etcd?.spec.server, etcd?.spec.peer, etcd?.spec.apiServer];
  const reading: Writable<PkiReading> = {
    talosAccepted: fingerprints(api?.spec.accepted),
    talosRootAccepted: fingerprints(osRoot?.spec.accepted),
    kubernetesAccepted: fingerprints(root?.accepted),
    kubeletAccepted: fingerprints(kubelet?.spec.accepted),
    aggregatorAccepted: fingerprints(
      root?.acceptedAggregator.length ? root.acceptedAggregator : root?.aggregator?.certificates,
    ),
    etcdTrusted: fingerprints(etcdRoot?.spec.accepted ?? etcdRoot?.spec.ca?.certificates).filter(
      (ca) => !state.lost?.strays.etcd?.includes(ca),
    ),
  };
  const listed = etcdRoot?.spec.accepted?.slice(etcdRoot.spec.ca?.certificates.length);
  set(reading, 'etcdListed', listed && fingerprints(listed));
  set(reading, 'talosToken', osRoot?.spec.token);
  set(reading, 'bootstrapToken', kubelet?.spec.bootstrapToken);
  set(reading, 'talosIssuing', osRoot?.spec.issuing?.certificates[0]?.fingerprint);
  set(reading, 'apidIssuer', issuerOf([api?.spec.server], talosAuthorities));
  set(reading, 'kubernetesIssuing', root?.issuing?.certificates[0]?.fingerprint);
  set(reading, 'aggregatorIssuing', root?.aggregator?.certificates[0]?.fingerprint);
  if (isPlane) set(reading, 'etcdLeafIssuer', issuerOf(leaves, authoritiesOf(state, 'etcd')));
  return reading;
}

type Writable<T> = { -readonly [K in keyof T]: T[K] };

/** The one CA that signed every one of these leaves, or nothing where they differ. */
function issuerOf(
  leaves: readonly (CertificatesOfKey | undefined)[],
  authorities: readonly Certificate[],
): Fingerprint | undefined {
  const found = authorities.find((authority) =>
    leaves.every((leaf) => {
      const [certificate] = leaf?.certificates ?? [];
      return certificate !== undefined && signedBy(certificate, authority);
    }),
  );
  return found?.fingerprint;
}

/** Whether this CA signed the leaf; both CAs of a rotation share their subject, so the signature decides. */
export function signedBy(leaf: Certificate, authority: Certificate): boolean {
  const known = verdicts.get(leaf) ?? new Map<Fingerprint, boolean>();
  const before = known.get(authority.fingerprint);
  if (before !== undefined) return before;
  const options = { now: leaf.notBefore, clockSkewMs: Number.MAX_SAFE_INTEGER };
  const isSigned = (['server', 'client'] as const).some(
    (usage) => verifyChain(leaf, [authority], { ...options, usage }).ok,
  );
  verdicts.set(leaf, known.set(authority.fingerprint, isSigned));
  return isSigned;
}

/** Caches the results of signature checks per certificate, because they never change. */
const verdicts = new WeakMap<Certificate, Map<Fingerprint, boolean>>();

function fingerprints(certificates: readonly Certificate[] | undefined): Fingerprint[] {
  return (certificates ?? []).map((certificate) => certificate.fingerprint);
}

/** Sets a field only if there is a value, so that a certificate that the node lacks stays absent. */
function set<K extends keyof PkiReading>(
  reading: Writable<PkiReading>,
  key: K,
  value: PkiReading[K] | undefined,
): void {
  if (value !== undefined) reading[key] = value;
}
