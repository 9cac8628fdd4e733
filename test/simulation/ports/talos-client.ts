import { namesApiServer, stopApiServer } from '../../../internal/simulator/api-server-stop.ts';
import { controllerLogOf } from '../../../internal/simulator/controller-log.ts';
import { etcdSnapshot } from '../../../internal/simulator/etcd-contents.ts';
import { etcdCommandLine } from '../../../internal/simulator/etcd-disk.ts';
import { discoveredBy, isRouted, peersOf, restartApid } from '../../../internal/simulator/join.ts';
import { shared, sharedByAll } from '../../../internal/simulator/kube/shared.ts';
import type { SimMachine } from '../../../internal/simulator/machine.ts';
import type { Mint } from '../../../internal/simulator/mint.ts';
import { caFileOf, listEmptyDir } from '../../../internal/simulator/pod-volumes.ts';
import { ENCRYPTION_FILE, encryptionFileOf, tokenFileOf } from '../../../internal/simulator/server-keys.ts';
import {
  applyConfiguration,
  checkApidRestart,
  configurationOf,
  containersOf,
  defragmentEtcd,
  etcdAlarms,
  etcdMembers,
  etcdStatus,
  planeOf,
  Refusal,
  removeEtcdMember,
  type ServiceFact,
  serviceFacts,
} from '../../../internal/simulator/talos-answers.ts';
import { beginReboot, restartKubelet } from '../../../internal/simulator/transitions.ts';
import { VIRTUAL_IP, virtualIpHolder } from '../../../internal/simulator/virtual-ip.ts';
import { withoutStack } from '../../../internal/simulator/without-stack.ts';
import type { World } from '../../../internal/simulator/world.ts';
import { talosHas, talosLacks } from '../../../pkg/machineconfig/index.ts';
import { type Certificate, type Fingerprint, isWithheld, writeCertificates } from '../../../pkg/pki/index.ts';
import {
  ADDRESS_STATUS,
  type CallOptions,
  CONTROLLER_LOG,
  type Identity,
  KUBESPAN_PEER,
  MEMBER,
  type Member,
  type Resource,
  type ResourceKind,
  type ServiceStatus,
  TalosError,
  type TalosErrorKind,
  type TalosMachine,
} from '../../../pkg/talos/index.ts';
import type { Read, Request } from './call-log.ts';
import { anchorOf, withheld } from './client-chain.ts';
import { type FaultPlan, never, type SimProcess } from './faults.ts';
import { resourceOf } from './kept-resources.ts';
import { issueKubeconfig } from './kubeconfig.ts';
import { podsOf } from './pod-containers.ts';
import { AUDIT_LOG_FILE, AUDIT_POLICY, AUDIT_POLICY_FILE, apidLogOf, auditLogAt } from './quiet-logs.ts';
import { stockOf } from './stock.ts';
import { refusalForTime } from './validity.ts';

/** Everything that a client of a simulated machine needs. */
export interface TalosClientOptions {
  readonly world: World<Mint>;
  readonly process: SimProcess;
  readonly faults: FaultPlan;
  readonly name: string;
  readonly address: string;
  /** The machine that the apid at `address` forwards to. */
  readonly node?: string | undefined;
  readonly verifyName?: boolean | undefined;
  readonly identity: Identity;
}

/** Where Talos keeps the persistent configuration, on its STATE partition. */
const CONFIGURATION_FILE = '/system/state/config.yaml';

/** The file with the kubelet's client certificate. The simulated file omits the key, which nothing would use. */
const KUBELET_CLIENT_FILE = '/var/lib/kubelet/pki/kubelet-client-current.pem';

const ETCD_LEAF_FILE = /^\/system\/secrets\/etcd\/(server|peer)\.crt$/;

const CHANGE_MS = 30_000;

/** The Talos API of one simulated machine, with the handshake, the permissions and the refusals of the real one. */
export function createSimTalos(options: TalosClientOptions): TalosMachine {
  const { world, process, faults, name, address: dialed, node, verifyName } = options;
  const address = node ?? dialed;
  const { texts } = stockOf(world.mint);
  let { identity } = options;
  /** The apid process that a connection was made to; such a connection is not verified again. */
  let connection: string | undefined;

  function fail(call: string, kind: TalosErrorKind, detail: string): TalosError {
    return withoutStack(() => new TalosError({ kind, machine: name, call, outcome: 'not-done', detail }));
  }

  /** The machine that answers the call. */
  function enter(call: string, fresh = false): SimMachine {
    const first = connect(call, fresh);
    const machine = node === undefined ? first : world.at(node);
    if (machine === undefined || (node !== undefined && !forwards(first, machine, world.clock.monotonic()))) {
      throw fail(call, 'unreachable', `${first.name} cannot connect to ${address}:50000`);
    }
    if (talosLacks(machine.version, call)) throw fail(call, 'unsupported', 'unknown method');
    if (verifyName === true && machine.name !== name) throw fail(call, 'unreachable', `${machine.name} answered`);
    return machine;
  }

  /** Returns the node if it accepts the connection. */
  function connect(call: string, fresh: boolean): SimMachine {
    const machine = world.at(dialed);
    if (machine === undefined || !isServing(machine) || world.firewalled.includes(machine.name)) {
      connection = undefined;
      throw fail(call, 'unreachable', `connect ECONNREFUSED ${dialed}:50000`);
    }
    if (!fresh && connection === apidOf(machine)) return machine;
    if (!holds(identity.trust, machine.api.issuer)) {
      throw fail(call, 'untrusted-server', `its certificate is by ${machine.api.issuer.slice(0, 12)}`);
    }
    if (isWithheld(identity.credentials.certificate)) throw withheld(call, name);
    const issuer = anchorOf(world.mint, identity.credentials);
    if (issuer === undefined || !holds(machine.api.accepted, issuer)) {
      throw fail(call, 'untrusted-client', 'remote error: tls: unknown certificate authority');
    }
    const untimely = refusalForTime(world, machine, identity.credentials.certificate);
    if (untimely !== undefined) throw fail(call, untimely.kind, untimely.detail);
    if (!fresh) connection = apidOf(machine);
    return machine;
  }

  /** Converts a node's refusal into the error that the real client throws. */
  function errorOf(call: string, error: unknown): unknown {
    return error instanceof Refusal ? fail(call, error.kind, error.message) : error;
  }

  /** Runs the node's handler, and converts a refusal into the client's error. */
  function refusing<T>(call: string, run: () => T): T {
    try {
      return run();
    } catch (error) {
      throw errorOf(call, error);
    }
  }

  /** The call log's entry for the node that this client last read. */
  let logged: { readonly of: string; readonly reads: Map<string, Read> } | undefined;
  function log({ name: of, bootId }: SimMachine, call: string): void {
    if (logged?.of !== of) logged = { of, reads: faults.log.readsOf(of) };
    const at = world.clock.monotonic();
    const last = logged.reads.get(call);
    if (last === undefined) {
      logged.reads.set(call, { at, bootId });
      return;
    }
    last.at = at;
    last.bootId = bootId;
  }

  /**
   * A read-only call. A reconcile makes about fifty, so the answer is computed synchronously and wrapped in a promise.
   */
  function read<T>(call: string, options: CallOptions | undefined, take: (machine: SimMachine) => T): Promise<T> {
    if (process.isDead) return never();
    try {
      const machine = enter(call, options?.fresh);
      log(machine, call);
      return Promise.resolve(take(machine));
    } catch (error) {
      return Promise.reject(errorOf(call, error));
    }
  }

  /** A mutating call. It is authenticated when it is sent, and takes effect only if the node has not rebooted since. */
  async function change<T>(
    call: string,
    options: CallOptions | undefined,
    perform: (machine: SimMachine) => T,
    details?: Pick<Request, 'config' | 'isStaged' | 'member'>,
  ): Promise<T> {
    if (process.isDead) return never();
    const reached = enter(call, options?.fresh);
    const { bootId } = reached;
    faults.log.onRequest?.({ call, machine: reached, intended: name, trust: identity.trust, ...details });
    const deadlineMs = options?.deadlineMs ?? CHANGE_MS;
    const reach = (): SimMachine => {
      const machine = world.at(address);
      if (machine === undefined || !machine.isUp || machine.bootId !== bootId) {
        throw fail(call, 'unreachable', 'connection refused');
      }
      return machine;
    };
    return faults.make(process, {
      name: `${call} ${world.at(address)?.name ?? name}`,
      deadlineMs,
      perform: () =>
        refusing(call, () => {
          const machine = reach();
          if (call === 'Reboot' && !machine.isRebooting) faults.log.reboots.push({ machine: machine.name, bootId });
          return perform(machine);
        }),
      canLand: () => world.at(address)?.bootId === bootId && world.at(address)?.isUp === true,
      refusal: () => fail(call, 'locked', 'another sequence is running'),
      silence: () =>
        new TalosError({ kind: 'timeout', machine: name, call, outcome: 'unknown', detail: 'deadline exceeded' }),
    });
  }

  const unsupported = (call: string) => (): never => {
    throw fail(call, 'unsupported', 'the simulated machine does not have this call');
  };

  return {
    name,
    address,
    port: 50_000,
    version: (call) =>
      read('Version', call, ({ version }) => ({
        tag: `v${version}`,
        arch: 'amd64',
        platform: 'metal',
        mode: 'metal',
        rbac: true,
      })),
    time: (call) =>
      read('Time', call, () => ({
        remote: world.clock.now(),
        sentAt: world.clock.now(),
        receivedAt: world.clock.now(),
      })),
    checkTimeServer: (server, call) =>
      read('TimeCheck', call, ({ hardware }) => {
        if (hardware.timeServers?.[server] !== true) throw fail('TimeCheck', 'refused', 'i/o timeout');
      }),
    configuration: (which, call) =>
      read('Get MachineConfigs', call, (machine) => {
        const { config, version } = configurationOf(machine, which);
        return { config: texts.secret(config), version };
      }),
    apply: (request, call) => {
      const asked = { ...request, config: request.config.expose() };
      const apply = (machine: SimMachine) => applyConfiguration(world, machine, asked);
      if (request.dryRun === true) return read('ApplyConfiguration', call, apply);
      return change('ApplyConfiguration', call, apply, { config: asked.config, isStaged: asked.mode === 'STAGED' });
    },
    services: (call) => read('ServiceList', call, (machine) => servicesOf(world, machine)),
    restartService: async (id, call) =>
      id === 'kubelet'
        ? change('ServiceRestart', call, (machine) => restartKubelet(world, machine))
        : unsupported('ServiceRestart')(),
    restartApid: (call) =>
      change('Restart', call, (machine) => {
        checkApidRestart(machine);
        restartApid(world, machine);
      }),
    stopContainer(id, call) {
      return namesApiServer(id)
        ? change('Restart kube-apiserver', call, (machine) => stopApiServer(world, machine, id))
        : change('Restart container', call, (machine) => podsOf(world).stop(machine, id));
    },
    commandLines: (call) => read('Processes', call, ({ plane }) => (plane ? [etcdCommandLine(world)] : [])),
    etcd: {
      defragment: (call) => change('EtcdDefragment', call, (machine) => defragmentEtcd(world, machine)),
      members: (call) => read('EtcdMemberList', call, (machine) => etcdMembers(world, machine)),
      status: (call) => read('EtcdStatus', call, (machine) => etcdStatus(world, machine)),
      alarms: (call) => read('EtcdAlarmList', call, (machine) => etcdAlarms(world, machine)),
      forfeitLeadership: (call) => change('EtcdForfeitLeadership', call, (machine) => world.etcd.forfeit(machine)),
      removeMember: (id, call) =>
        change('EtcdRemoveMemberByID', call, () => removeEtcdMember(world, id), { member: id }),
      async *snapshot(call) {
        yield await read('EtcdSnapshot', call, (machine) =>
          etcdSnapshot(world, etcdStatus(world, machine).storageVersion, machine),
        );
      },
    },
    reboot: (mode, call) =>
      change('Reboot', call, (machine) => {
        beginReboot(world, machine, mode !== 'POWERCYCLE');
        return { actorId: `${machine.bootId}/reboot` };
      }),
    bootId: (call) => read('Get BootIDs', call, (machine) => machine.bootId),
    containers: (call) =>
      read('Containers', call, (machine) => {
        const pods = podsOf(world).list(machine);
        return pods.length > 0 ? [...containersOf(machine), ...pods] : containersOf(machine);
      }),
    get: <Spec>({ type, namespace, id = '' }: ResourceKind<Spec>, call?: CallOptions & { readonly id?: string }) =>
      read(nameOfGet(type), call, (machine) => {
        if (talosLacks(machine.version, type)) throw fail(nameOfGet(type), 'unsupported', 'unknown resource type');
        const found = resourceOf(world, machine, { type, namespace, id: call?.id ?? id });
        return found as Resource<Spec> | undefined;
      }),
    list: <Spec>({ type }: ResourceKind<Spec>, call?: CallOptions) => {
      const { name: listing, list } = LISTS[type] ?? unsupported('List')();
      return read(listing, call, (machine) => list(world, machine) as Resource<Spec>[]);
    },
    watch: unsupported('Watch'),
    kubeconfig: (call) =>
      read('Kubeconfig', call, (machine) => {
        planeOf(machine, 'kubeconfig');
        if (machine.taken.kubernetes === undefined) throw fail('Kubeconfig', 'refused', 'no Kubernetes CA');
        return issueKubeconfig(world.mint, machine.taken.kubernetes, machine.view.endpoint ?? '');
      }),
    issueClient: async () => unsupported('GenerateClientConfiguration')(),
    readFile: (path, call) =>
      read('Read', call, (machine) => {
        if (path === CONFIGURATION_FILE && !hidesState(machine)) return texts.bytes(machine.persistent);
        if (ETCD_LEAF_FILE.test(path) && machine.plane !== undefined) {
          return Buffer.from(writeCertificates(world.mint.pair(machine.plane.etcdLeaf).certificates));
        }
        const text = kubernetesFileOf(machine, path) ?? caFileOf(podsOf(world).volumes(machine), path);
        if (text !== undefined) return Buffer.from(text);
        const { clientIssuer } = machine.kubelet;
        if (path === KUBELET_CLIENT_FILE && clientIssuer !== undefined) {
          return Buffer.from(writeCertificates(world.mint.pair(clientIssuer).certificates));
        }
        const { servingIssuer } = machine.kubelet;
        if (path === '/var/lib/kubelet/pki/kubelet-server-current.pem' && servingIssuer !== undefined) {
          return Buffer.from(writeCertificates(world.mint.pair(servingIssuer).certificates));
        }
        throw fail('Read', 'not-found', `open ${path}: no such file or directory`);
      }),
    async *filesBelow(root, call) {
      const list = (machine: SimMachine) =>
        listEmptyDir(world, podsOf(world).volumes(machine), { root, types: ['file'] });
      for (const { name: path, size, modifiedAt, error } of await read('List', call, list)) {
        if (error !== undefined) throw fail('List', 'refused', `open ${root}/${path}: ${error}`);
        yield { path, size, modifiedAt };
      }
    },
    events: unsupported('Events'),
    logs: {
      files: (_directory, call) => read('List', call, () => []),
      async *file(path, call) {
        if (path !== AUDIT_LOG_FILE) unsupported('Copy')();
        yield Buffer.from(await read('Copy', call, () => auditLogAt(world.clock.now())));
      },
      async *service(id, call) {
        if (id !== CONTROLLER_LOG && id !== 'apid') unsupported('Logs')();
        const logOf = (machine: SimMachine): string =>
          id === 'apid' ? apidLogOf(machine) : controllerLogOf(machine, world.clock.now()).join('\n');
        yield Buffer.from(await read('Logs', call, logOf));
      },
    },
    use(next) {
      identity = next;
      connection = undefined;
    },
    reconnect() {
      connection = undefined;
    },
    close() {
      connection = undefined;
    },
  };
}

const LISTS: Readonly<
  Record<string, { readonly name: string; list(world: World, machine: SimMachine): Resource<unknown>[] }>
> = {
  [MEMBER.type]: { name: 'List Members', list: (world, machine) => discoveredBy(world, machine).map(memberOf) },
  [ADDRESS_STATUS.type]: {
    name: 'List AddressStatuses',
    list(world, machine) {
      const { type, namespace } = ADDRESS_STATUS;
      const ids = [
        `eth0/${machine.address}/24`,
        ...(virtualIpHolder(world) === machine ? [`eth0/${VIRTUAL_IP}/32`] : []),
      ];
      return ids.map((id) => ({ metadata: { ...memberOf(machine).metadata, type, namespace, id }, spec: undefined }));
    },
  },
  [KUBESPAN_PEER.type]: {
    name: 'List KubeSpanPeerStatuses',
    list(world, machine) {
      const { type, namespace } = KUBESPAN_PEER;
      const { metadata } = memberOf(machine);
      return peersOf(world, machine).map((spec) => ({
        metadata: { ...metadata, type, namespace, id: spec.label },
        spec,
      }));
    },
  },
};

function hidesState({ hardware, version }: SimMachine): boolean {
  return hardware.hidesState === true && talosHas(version, 'hiddenState');
}

function isServing({ isUp, isCutOff, apid }: SimMachine): boolean {
  return isUp && !isCutOff && apid.state === 'serving';
}

function apidOf({ bootId, apid }: SimMachine): string {
  return apid.restarts === 0 ? bootId : `${bootId}/${apid.restarts}`;
}

/**
 * Whether one node's apid can proxy a call to another. Only control planes forward, and the two apids must accept each
 * other's CA.
 */
function forwards(from: SimMachine, to: SimMachine, now: number): boolean {
  const isTrusted = holds(from.api.accepted, to.api.issuer) && holds(to.api.accepted, from.api.issuer);
  return from.plane !== undefined && isServing(to) && isTrusted && isRouted(from, to, now);
}

function holds(certificates: readonly Certificate[], fingerprint: Fingerprint): boolean {
  return certificates.some((certificate) => certificate.fingerprint === fingerprint);
}

function servicesOf(world: World, machine: SimMachine): readonly ServiceStatus[] {
  const { kubelet, plane, upSince } = machine;
  const services = serviceFacts(world, machine);
  return statusesOf(machine, {
    services,
    kubelet: kubelet.startedAt,
    etcd: plane?.etcd.startedAt,
    apid: machine.apid.restartedAt,
    upSince,
  });
}

/** When each service last started. That is at boot, unless the service starts separately. */
interface Started {
  readonly services: readonly ServiceFact[];
  readonly kubelet: number;
  readonly etcd: number | undefined;
  readonly apid: number | undefined;
  readonly upSince: number;
}

const statusesOf = sharedByAll(({ services, kubelet, etcd = 0, apid, upSince }: Started): readonly ServiceStatus[] =>
  services.map(({ id, isRunning, isHealthy }) => {
    const at = { kubelet, etcd, apid }[id] ?? upSince;
    return {
      id,
      state: isRunning ? 'Running' : 'Stopping',
      healthy: isHealthy,
      healthMessage: '',
      events: [{ state: 'Running', message: 'Started task', at }],
    };
  }),
);

/** A machine as cluster discovery lists it, whether or not it has a Node. */
function memberOf(machine: SimMachine): Resource<Member> {
  const { name, address, role, version } = machine;
  return memberOfFacts(machine, { name, address, role, version });
}

const memberOfFacts = shared(
  ({ name, address, role, version }: Pick<SimMachine, 'name' | 'address' | 'role' | 'version'>): Resource<Member> => ({
    metadata: {
      ...{ namespace: MEMBER.namespace, type: MEMBER.type, id: name, version: 1n, phase: 'running' },
      ...{ owner: 'simulator', created: 0, updated: 0, finalizers: [], labels: {}, annotations: {} },
    },
    spec: {
      ...{ nodeId: name, hostname: name, role, addresses: [address], operatingSystem: `Talos (v${version})` },
      apiServerPort: role === 'controlplane' ? 6_443 : undefined,
    },
  }),
);

/** The name of the call that reads this resource type. There are about a dozen types. */
function nameOfGet(type: string): string {
  const known = namesOfGet.get(type);
  if (known !== undefined) return known;
  const name = `Get ${type}`;
  namesOfGet.set(type, name);
  return name;
}

const namesOfGet = new Map<string, string>();

/** The audit policy, the encryption config, or a pod's token. */
function kubernetesFileOf(machine: SimMachine, path: string): string | undefined {
  if (path === AUDIT_POLICY_FILE) return machine.plane && AUDIT_POLICY;
  return path === ENCRYPTION_FILE ? machine.plane && encryptionFileOf(machine.config) : tokenFileOf(machine, path);
}
