import { talosHas, talosMinor } from '../../pkg/machineconfig/index.ts';
import type {
  ApplyMode,
  ApplyResult,
  ContainerStatus,
  EtcdAlarm,
  EtcdMember,
  EtcdStatus,
  TalosErrorKind,
} from '../../pkg/talos/index.ts';
import type { SimMember } from './etcd.ts';
import { databaseOf, dropFreePages } from './etcd-disk.ts';
import { joinOf } from './join.ts';
import { shared, sharedByAll } from './kube/shared.ts';
import { type Running, type SimMachine, viewOf } from './machine.ts';
import { beginReboot, storeConfiguration, tryConfiguration } from './transitions.ts';
import { withoutStack } from './without-stack.ts';
import type { World } from './world.ts';

/**
 * A simulated node's responses to Talos API calls, independent of the transport. Simulation tests call these functions
 * directly, and the lab serves them over gRPC.
 */

/** A node rejected a call without changing anything. */
export class Refusal extends Error {
  readonly kind: TalosErrorKind;

  constructor(kind: TalosErrorKind, message: string) {
    super(message);
    this.name = 'Refusal';
    this.kind = kind;
  }
}

function refusal(kind: TalosErrorKind, message: string): Refusal {
  return withoutStack(() => new Refusal(kind, message));
}

const WITHOUT_REBOOT = 'Applied configuration without a reboot';
const NOT_IMMEDIATE = "this config change can't be applied in immediate mode";
const STAGED = 'Staged configuration to be applied after the next reboot';
/** The default time after which a config applied in try mode is rolled back (`constants.ConfigTryTimeout`). */
const TRY_MS = 60_000;

/** A request to apply a configuration. */
export interface ApplyAsked {
  readonly config: string;
  readonly mode: ApplyMode;
  readonly dryRun?: boolean;
  readonly tryTimeoutMs?: number;
}

/** Validates a config and applies it, unless this is a dry run. @throws {Refusal} */
export function applyConfiguration(world: World, machine: SimMachine, asked: ApplyAsked): ApplyResult {
  checkApply(machine, asked);
  if (asked.mode !== 'STAGED' && needsReboot(machine, asked.config)) return applyWithReboot(world, machine, asked);
  const mode = asked.mode === 'AUTO' ? 'NO_REBOOT' : asked.mode;
  if (asked.dryRun === true) {
    const done = mode === 'STAGED' ? STAGED : WITHOUT_REBOOT;
    const details = `Dry run summary:\n${done} (skipped in dry-run).`;
    return { mode, warnings: [], details, changes: asked.config !== machine.config };
  }
  if (mode === 'TRY') {
    const timeoutMs = asked.tryTimeoutMs ?? TRY_MS;
    tryConfiguration(world, machine, asked.config, timeoutMs);
    const revert = `The config is applied in 'try' mode and will be automatically reverted back in ${timeoutMs / 1_000}s`;
    return { mode, warnings: [], details: `${WITHOUT_REBOOT}\n${revert}` };
  }
  storeConfiguration(world, machine, asked.config, { staged: mode === 'STAGED' });
  return { mode, warnings: [], details: mode === 'STAGED' ? STAGED : WITHOUT_REBOOT };
}

/** Before Talos 1.14, `machine.token` is not among the fields that can change while the node runs. */
function needsReboot(machine: SimMachine, config: string): boolean {
  const tokenOf = (text: string): string | undefined => joinOf(text).fingerprints['talos-token'];
  return talosHas(machine.version, 'rebootMode') && tokenOf(config) !== tokenOf(machine.config);
}

function applyWithReboot(world: World, machine: SimMachine, { config, mode, dryRun }: ApplyAsked): ApplyResult {
  if (mode === 'NO_REBOOT' || mode === 'TRY') throw refusal('invalid', NOT_IMMEDIATE);
  const result: ApplyResult = { mode: 'REBOOT', warnings: [], details: 'Applied configuration with a reboot' };
  if (dryRun === true) return { ...result, changes: true };
  storeConfiguration(world, machine, config, { staged: true });
  beginReboot(world, machine);
  return result;
}

/** Checks that MachineService.Restart of apid can proceed, before the signal is sent. @throws {Refusal} */
export function checkApidRestart({ apid }: SimMachine): void {
  if (apid.failsToRestart) throw refusal('refused', 'error pulling metrics');
}

/** Handles EtcdDefragment by dropping the member's free pages. @throws {Refusal} */
export function defragmentEtcd(world: World, machine: SimMachine): void {
  servingEtcd(world, machine, 'EtcdDefragment');
  dropFreePages(world, machine);
  world.trace(`${machine.name} etcd defragmented`);
}

function checkApply(machine: SimMachine, { config, mode }: ApplyAsked): void {
  if (machine.isRebooting) throw refusal('locked', 'the machine is rebooting: another sequence holds the lock');
  if (mode === 'REBOOT' && !talosHas(machine.version, 'rebootMode')) {
    throw refusal('unsupported', 'the REBOOT mode is not supported, please use AUTO or NO_REBOOT modes instead');
  }
  checkConfig(machine, config);
}

/** Validates a config as Talos does. @throws {Refusal} */
export function checkConfig(machine: Pick<SimMachine, 'name' | 'role' | 'version'>, config: string): void {
  let role: string;
  try {
    const view = viewOf(config, machine.name);
    role = view.role;
    if (talosMinor(view.minimumTalos ?? 'v1.0') > talosMinor(machine.version))
      throw new Error('a kind is not registered');
    if (view.problems.some(({ kind }) => kind === 'two-homes')) throw new Error('a field is already set in v1alpha1');
    const needsEncryption = talosHas(machine.version, 'kubernetesDocuments') && view.kubernetes.issuing !== undefined;
    if (role === 'controlplane' && needsEncryption && view.encryption === undefined)
      throw new Error('etcd encryption config is required for control plane machines running kube-apiserver');
    joinOf(config);
  } catch (error) {
    throw refusal('invalid', error instanceof Error ? error.message : 'no configuration');
  }
  if (role !== machine.role) throw refusal('invalid', `the machine type cannot become ${role}`);
}

/**
 * Returns the active or persistent config. After a boot from disk, there is no persistent config until one is applied
 * (seen on Talos 1.14.1).
 * @throws {Refusal} `not-found` if there is none
 */
export function configurationOf(
  machine: SimMachine,
  which: 'active' | 'persistent',
): { readonly config: string; readonly version: bigint } {
  const version = machine.versions.get(CONFIGURATIONS[which]);
  if (which === 'active') return { config: machine.config, version: version ?? 1n };
  if ((version === undefined && machine.boot > 1) || !talosHas(machine.version, 'persistentConfig')) {
    throw refusal('not-found', "resource MachineConfigs.config.talos.dev(config/persistent@undefined) doesn't exist");
  }
  return { config: machine.persistent, version: version ?? 1n };
}

/** The keys under which a node tracks the resource versions of its active and persistent configs. */
const CONFIGURATIONS = { active: 'MachineConfig/active', persistent: 'MachineConfig/persistent' } as const;

/** Returns a node's control plane processes and state. @throws {Refusal} `unsupported` on a worker */
export function planeOf(machine: SimMachine, call: string): NonNullable<SimMachine['plane']> {
  if (machine.plane !== undefined) return machine.plane;
  throw refusal('unsupported', `${call} is only available on control plane nodes`);
}

/** Checks that the node's etcd can serve a call. @throws {Refusal} if it is absent, stopped or unhealthy */
function servingEtcd(world: World, machine: SimMachine, call: string): void {
  if (!planeOf(machine, call).etcd.isRunning) throw refusal('refused', 'etcd is not running');
  if (machine.stoppedByConfig === 'etcd-client')
    throw refusal('refused', 'error building etcd client: x509: invalid ECDSA parameters');
  if (!world.etcd.isHealthy(machine)) throw refusal('timeout', 'context deadline exceeded');
}

/** Handles the EtcdMemberList call. @throws {Refusal} */
export function etcdMembers(world: World, machine: SimMachine): readonly EtcdMember[] {
  servingEtcd(world, machine, 'EtcdMemberList');
  // Cache the reply by the identity of the members array, which is replaced on every membership change.
  const { members } = world.etcd;
  return membersOf(members, { members });
}

const membersOf = shared(({ members }: { readonly members: readonly SimMember[] }): readonly EtcdMember[] =>
  members.map(({ id, name, learner, address }) => {
    const url = (port: number): string[] => (address === undefined ? [] : [`https://${address}:${port}`]);
    return { id: id as EtcdMember['id'], name, peerUrls: url(2380), clientUrls: url(2379), learner };
  }),
);

/** Handles the EtcdStatus call. @throws {Refusal} */
export function etcdStatus(world: World, machine: SimMachine): EtcdStatus {
  servingEtcd(world, machine, 'EtcdStatus');
  const { leader } = world.etcd;
  const memberId = memberIdOf(world, machine.name);
  const { bytes, inUseBytes } = databaseOf(world, machine);
  return statusOf(machine, {
    memberId,
    leader: leader === undefined ? undefined : memberIdOf(world, leader),
    bytes,
    inUseBytes,
  });
}

const statusOf = shared(
  ({
    bytes,
    inUseBytes,
    ...facts
  }: Pick<EtcdStatus, 'memberId' | 'leader'> & { bytes: number; inUseBytes: number }): EtcdStatus => ({
    ...facts,
    learner: false,
    raftTerm: 1n,
    raftIndex: 1n,
    raftAppliedIndex: 1n,
    databaseBytes: BigInt(bytes),
    databaseBytesInUse: BigInt(inUseBytes),
    errors: [],
    storageVersion: '3.6',
  }),
);

/** Handles the EtcdAlarmList call. @throws {Refusal} */
export function etcdAlarms(world: World, machine: SimMachine): readonly EtcdAlarm[] {
  servingEtcd(world, machine, 'EtcdAlarmList');
  const memberId = memberIdOf(world, machine.name);
  return world.etcd.alarms.map((alarm) => ({ memberId, alarm: alarm as EtcdAlarm['alarm'] }));
}

/** The ID of the etcd member with this name, or zeros if there is none. */
export function memberIdOf(world: World, name: string): EtcdMember['id'] {
  const id = world.etcd.members.find((member) => member.name === name)?.id ?? '0'.repeat(16);
  return id as EtcdMember['id'];
}

/** The current state of a Talos service. */
export interface ServiceFact {
  readonly id: string;
  /** Identifies the service's process. It changes when the process is replaced. */
  readonly instance: number;
  readonly isRunning: boolean;
  /** Whether the service is healthy. Undefined if Talos has no health check for it. */
  readonly isHealthy: boolean | undefined;
}

/** Every service of a machine, by ID. */
export function serviceFacts(world: World, machine: SimMachine): readonly ServiceFact[] {
  const { kubelet, plane, boot } = machine;
  const etcd = plane?.etcd;
  return servicesOf(machine, {
    boot,
    apid: boot + machine.apid.restarts,
    kubelet: kubelet.instance,
    isKubeletRunning: kubelet.isRunning,
    isKubeletHealthy: kubelet.isRunning ? world.clock.monotonic() >= kubelet.readyAt : undefined,
    etcd: etcd?.instance,
    isEtcdRunning: etcd?.isRunning === true,
    isEtcdHealthy:
      etcd?.isRunning === true ? world.etcd.isHealthy(machine) && machine.stoppedByConfig !== 'etcd-client' : undefined,
  });
}

interface ServicesFacts {
  readonly boot: number;
  readonly apid: number;
  readonly kubelet: number;
  readonly isKubeletRunning: boolean;
  readonly isKubeletHealthy: boolean | undefined;
  /** The instance number of the etcd process. Undefined on workers. */
  readonly etcd: number | undefined;
  readonly isEtcdRunning: boolean;
  readonly isEtcdHealthy: boolean | undefined;
}

const servicesOf = sharedByAll(({ boot, kubelet, etcd, ...facts }: ServicesFacts): readonly ServiceFact[] => {
  const lasting = (id: string): ServiceFact => ({ id, instance: boot, isRunning: true, isHealthy: true });
  const ofPlane = (service: ServiceFact): ServiceFact[] => (etcd === undefined ? [] : [service]);
  const { isKubeletRunning, isKubeletHealthy, isEtcdRunning, isEtcdHealthy } = facts;
  // The services are sorted by ID, as Talos lists them.
  return [
    { ...lasting('apid'), instance: facts.apid },
    lasting('auditd'),
    lasting('containerd'),
    lasting('cri'),
    { id: 'dashboard', instance: boot, isRunning: true, isHealthy: undefined },
    ...ofPlane({ id: 'etcd', instance: etcd ?? 0, isRunning: isEtcdRunning, isHealthy: isEtcdHealthy }),
    { id: 'kubelet', instance: kubelet, isRunning: isKubeletRunning, isHealthy: isKubeletHealthy },
    lasting('machined'),
    lasting('syslogd'),
    ...ofPlane(lasting('trustd')),
    lasting('udevd'),
  ];
});

/** The containers of the static pods that run. */
export function containersOf({ name, plane }: SimMachine): readonly ContainerStatus[] {
  if (plane === undefined) return [];
  const instanceOf = ({ isRunning, instance }: Running): number | undefined => (isRunning ? instance : undefined);
  return podContainersOf(plane, {
    machine: name,
    apiServerPod: plane.apiServer.pod,
    apiServer: instanceOf(plane.apiServer),
    controllerManager: instanceOf(plane.controllerManager),
    scheduler: instanceOf(plane.scheduler),
  });
}

/** The process instance number of each static pod, or undefined if the pod is not running. */
interface PodsFacts {
  readonly machine: string;
  readonly apiServerPod: number | undefined;
  readonly apiServer: number | undefined;
  readonly controllerManager: number | undefined;
  readonly scheduler: number | undefined;
}

const podContainersOf = sharedByAll((facts: PodsFacts): readonly ContainerStatus[] => {
  const { machine, apiServerPod, apiServer, controllerManager, scheduler } = facts;
  const instances = {
    'kube-apiserver': apiServer,
    'kube-controller-manager': controllerManager,
    'kube-scheduler': scheduler,
  };
  return Object.entries(instances).flatMap(([container, instance]) => {
    const pod = container === 'kube-apiserver' ? apiServerPod : instance;
    return [
      ...(pod === undefined ? [] : [sandboxOf(machine, container, pod)]),
      ...(instance === undefined ? [] : [containerOf(machine, container, instance)]),
    ];
  });
});

function sandboxOf(machine: string, container: string, pod: number): ContainerStatus {
  const name = `${container}-${machine}`;
  const [id, podUid] = [`kube-system/${name}`, containerId(pod).padStart(32, 'f')];
  return { id, podId: id, name, image: container, pid: 0, status: 'SANDBOX_READY', sandbox: true, podUid };
}

function containerOf(machine: string, container: string, instance: number): ContainerStatus {
  const podId = `kube-system/${container}-${machine}`;
  return {
    id: `${podId}:${container}:${containerId(instance)}`,
    podId,
    name: container,
    image: container,
    pid: instance,
    status: 'CONTAINER_RUNNING',
    sandbox: false,
  };
}

/** First digits of the ID of a static pod's container. */
export function containerId(instance: number): string {
  return instance.toString(16).padStart(12, '0');
}

/** Removes a member, unless the others would have no quorum. */
export function removeEtcdMember(world: World, id: string): void {
  const member = world.etcd.members.find((each) => each.id === id);
  if (member === undefined) throw new Refusal('not-found', 'etcdserver: member not found');
  if (!world.etcd.remove(member.id)) throw new Refusal('refused', 'etcdserver: unhealthy cluster');
}
