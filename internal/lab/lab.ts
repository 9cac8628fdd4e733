import { join } from 'node:path';
import { type Clock, createSystemClock } from '../../pkg/clock/index.ts';
import { makeFolder } from '../../pkg/files/index.ts';
import { beginReboot, foundWorld, type SimMachine, type World } from '../simulator/index.ts';
import { keepOutOfGit } from '../store/index.ts';
import { KUBERNETES_PORT, type Reserved, reserveAddresses } from './addresses.ts';
import { type Blueprint, type BlueprintOptions, newBlueprint } from './blueprint.ts';
import { checkBootable } from './bootable.ts';
import { createCertificates } from './certificates.ts';
import { apiPorts, chooseNetwork } from './choose-network.ts';
import { adminKubeconfig, adminTalosconfig } from './credentials.ts';
import { talosconfigRenewal } from './current-talosconfig.ts';
import { forward } from './endpoint.ts';
import { createFaults, type FaultInForce, machineNamed } from './faults.ts';
import { createIssuer } from './issuer.ts';
import { serveKubernetes } from './kube-server.ts';
import { labFolder } from './lab-directory.ts';
import { LabError } from './lab-error.ts';
import { untilListening } from './listening.ts';
import { createLogs, type Logs } from './logs.ts';
import { type ChangedNode, changeNodes, type NodeChange } from './nodes.ts';
import { writePrivate } from './private-file.ts';
import { createRealClock } from './real-clock.ts';
import type { LabWorld, Served } from './served.ts';
import { type LabStatus, machineStatus } from './status.ts';
import { serveTalos } from './talos-server.ts';
import { labTiming } from './timing.ts';

/** The options for starting a lab. */
export interface LabOptions {
  /** Where the lab writes `secrets.yaml`, `talosconfig` and `kubeconfig`. The directory is created if necessary. */
  readonly directory: string;
  readonly controlPlanes: number;
  readonly workers: number;
  /** The Talos version of every node, such as `1.14.1`. */
  readonly talosVersion: string;
  /** How long a node takes to boot. All other durations scale in proportion. */
  readonly bootSeconds: number;
  /** Provides the secrets and machine configs. By default, a new cluster is generated. */
  readonly blueprint?: (options: BlueprintOptions) => Promise<Blueprint>;
  /** The first two octets of the loopback addresses. One network has room for 200 labs. */
  readonly network?: string;
  /** The lab's source of time. Defaults to the system clock. */
  readonly clock?: Clock;
  /** Whether to keep a second talosconfig, which follows the CAs of the nodes. */
  readonly renewsTalosconfig?: boolean;
}

/** A lab that runs in this process. */
export interface Lab extends AsyncDisposable {
  readonly directory: string;
  readonly world: World;
  readonly logs: Logs;
  /** Returns the lab's current state, as `ichor lab status` shows it. */
  status(): LabStatus;
  /** Reboots a node. Errors: `usage` for an unknown node; `refused` if it is off or already rebooting. */
  reboot(machine: string): void;
  /** Injects a fault. Errors: as {@link Faults.start}. */
  break(fault: string, machine?: string): void;
  /** Ends the matching faults, or all faults if nothing is named. */
  mend(fault?: string, machine?: string): readonly FaultInForce[];
  /** Adds, replaces or moves a node. Errors: as {@link changeNodes}. */
  changeNodes(change: NodeChange): Promise<ChangedNode>;
  /** Ends every listener, connection and timer. The files stay. */
  close(): Promise<void>;
}

/**
 * Starts a cluster that is served over sockets on loopback addresses or behind its own proxy, and
 * resolves when every API answers and the credentials are in the directory.
 * Errors: {@link LabError}.
 */
export async function startLab(options: LabOptions): Promise<Lab> {
  const { directory } = options;
  checkLabOptions(options);
  const host = options.clock ?? createSystemClock();
  const reserved = await reserveAddresses(options.network);
  try {
    const { addresses } = reserved;
    const makeBlueprint = options.blueprint ?? newBlueprint;
    const blueprint = await makeBlueprint({ ...options, addresses, now: host.now() });
    for (const placement of blueprint.placements) checkBootable(placement, options.talosVersion);
    await makeFolder(directory);
    // Keep these files out of Git, because a lab that copies a real cluster writes credentials that work there too.
    const keyFiles = ['secrets.yaml', 'talosconfig', 'kubeconfig'];
    await keepOutOfGit(directory, {
      ignore: [...keyFiles.map((name) => `${name}*`), 'lab/*.yaml', 'lab/talosconfig*'],
      plain: options.blueprint ? keyFiles : [],
      isMovable: options.blueprint !== undefined,
    });
    return await serve({ options, host, reserved, blueprint });
  } catch (error) {
    reserved.server?.close();
    throw error;
  }
}

/** The most workers that a lab can have. */
export const MAX_WORKERS = 20;

/** Validates a lab's node counts and boot time. Errors: {@link LabError} `usage` if one is out of range. */
export function checkLabOptions({
  controlPlanes,
  workers,
  bootSeconds,
}: Pick<LabOptions, 'controlPlanes' | 'workers' | 'bootSeconds'>): void {
  if (!Number.isInteger(controlPlanes) || controlPlanes < 1 || controlPlanes > 9)
    throw new LabError('usage', `a lab has 1 to 9 control planes, not ${controlPlanes}`);
  if (!Number.isInteger(workers) || workers < 0 || workers > MAX_WORKERS)
    throw new LabError('usage', `a lab has 0 to ${MAX_WORKERS} workers, not ${workers}`);
  if (!(bootSeconds >= 0.5 && bootSeconds <= 120))
    throw new LabError('usage', `the boot time must be 0.5 to 120 seconds, not ${bootSeconds}`);
}

interface Serving {
  readonly options: LabOptions;
  readonly host: Clock;
  readonly reserved: Reserved;
  readonly blueprint: Blueprint;
}

async function serve({ options, host, reserved, blueprint }: Serving): Promise<Lab> {
  const { directory, bootSeconds } = options;
  const { addresses } = reserved;
  const clock = createRealClock(host);
  const logs = createLogs(() => clock.now());
  const certificates = createCertificates({ now: () => clock.now() });
  const issuer = createIssuer(certificates);
  for (const placement of blueprint.placements) await issuer.learn(placement, placement.config);
  const world = foundWorld({
    seed: Math.trunc(host.now()),
    clock,
    mint: issuer,
    bundle: blueprint.bundle.bundle,
    placements: blueprint.placements,
    version: options.talosVersion,
    timing: labTiming(bootSeconds),
    onTrace: ({ what }) => logs.add(...attributed(world, what)),
  });
  const network = await chooseNetwork(reserved, world);
  const servers = new Map<SimMachine, readonly Served[]>();
  let isClosed = false;
  let renewTalosconfig: (() => Promise<void>) | undefined;
  const lab: LabWorld = {
    world,
    certificates,
    network,
    endpoint: { address: addresses.endpoint, port: KUBERNETES_PORT },
    log: (machine, line) => logs.add(machine, line),
    changed: once(() => {
      if (isClosed) return;
      follow(lab, servers);
      void renewTalosconfig?.();
    }),
  };
  clock.onEvent = lab.changed;
  const endpoint = forward(reserved.server, lab);
  const faults = createFaults(world);
  const close = async (): Promise<void> => {
    clock.stop();
    clock.onEvent = undefined;
    // Set this first, so that an update of the servers that is already scheduled does not reopen their ports.
    isClosed = true;
    await renewTalosconfig?.();
    await Promise.all([...servers.values()].flat().map((served) => served.close()));
    servers.clear();
    // Close the endpoint last, because it reserves the addresses against other labs.
    await endpoint.close();
    await network.close();
  };
  try {
    follow(lab, servers);
    await Promise.all(apiPorts(world).map((each) => untilListening(each.host, each.port, network.proxy)));
    const { clusterName, bundle } = blueprint;
    await writePrivate(join(directory, 'secrets.yaml'), await bundle.write());
    await writePrivate(join(directory, 'talosconfig'), await adminTalosconfig(lab, clusterName));
    await writePrivate(join(directory, 'kubeconfig'), await adminKubeconfig(lab, clusterName));
    await makeFolder(labFolder(directory));
    for (const { name, config } of blueprint.placements)
      await writePrivate(join(labFolder(directory), `${name}.yaml`), config);
    if (options.renewsTalosconfig) renewTalosconfig = talosconfigRenewal(lab, directory, clusterName);
    await renewTalosconfig?.();
  } catch (error) {
    await close();
    throw error;
  }
  let lastChange: Promise<unknown> = Promise.resolve();
  const startedAt = new Date(clock.now()).toISOString();
  return {
    directory,
    world,
    logs,
    status: () => ({
      directory,
      pid: process.pid,
      startedAt,
      bootSeconds,
      endpoint: `https://${addresses.endpoint}:${KUBERNETES_PORT}`,
      ...(network.proxy !== undefined && { proxyUrl: network.proxy }),
      machines: world.machines().map((machine) => machineStatus(world, machine, faults.inForce)),
      etcdAlarms: [...world.etcd.alarms],
      faults: [...faults.inForce],
      memoryBytes: residentBytes(),
    }),
    reboot(name) {
      const machine = machineNamed(world, name);
      if (!machine.isUp || machine.isRebooting) {
        throw new LabError('refused', `${name} is ${machine.isUp ? 'rebooting already' : 'not up'}`);
      }
      beginReboot(world, machine);
      lab.changed();
    },
    break(fault, machine) {
      faults.start(fault, machine);
      logs.add(machine ?? 'cluster', `fault injected: ${fault}`);
      lab.changed();
    },
    mend(fault, machine) {
      const ended = faults.end(fault, machine);
      for (const each of ended) logs.add(each.machine ?? 'cluster', `mended: ${each.fault}`);
      lab.changed();
      return ended;
    },
    changeNodes(change) {
      // Run node changes one at a time, so that two new nodes never get the same name or address.
      const next = lastChange.then(() => changeNodes(lab, addresses, change));
      lastChange = next.catch(() => undefined);
      return next;
    },
    close,
    [Symbol.asyncDispose]: close,
  };
}

/** Starts servers for new nodes, closes those of removed nodes, and updates the rest to match their node's state. */
function follow(lab: LabWorld, servers: Map<SimMachine, readonly Served[]>): void {
  const machines = lab.world.machines();
  for (const [machine, served] of servers) {
    if (machines.includes(machine)) continue;
    servers.delete(machine);
    for (const each of served) void each.close();
  }
  for (const machine of machines) {
    const served = servers.getOrInsertComputed(machine, () => [
      serveTalos(lab, machine),
      serveKubernetes(lab, machine),
    ]);
    for (const each of served) each.sync();
  }
  // Tell watch clients what the simulation has changed.
  lab.world.kubernetes.history?.refreshWatched();
}

/** Coalesces all calls in one turn of the event loop into one. */
function once(act: () => void): () => void {
  let isDue = false;
  return () => {
    if (isDue) return;
    isDue = true;
    setImmediate(() => {
      isDue = false;
      act();
    });
  };
}

/** Attributes a trace line to the node that its first word names, or else to the cluster. */
function attributed(world: World, what: string): [machine: string, line: string] {
  const [first = '', ...rest] = what.split(' ');
  return world.find(first) === undefined ? ['cluster', what] : [first, rest.join(' ')];
}

/** The memory of this process. Linux without /proc reports only its peak. */
function residentBytes(): number {
  try {
    return process.memoryUsage.rss();
  } catch {
    return process.resourceUsage().maxRSS * 1024;
  }
}
