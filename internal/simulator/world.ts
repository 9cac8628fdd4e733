import type { SecretsBundle } from '../../pkg/bundle/index.ts';
import { applyBootstrapManifest } from './bootstrap-tokens.ts';
import { type GeneratedShape, writeConfiguration } from './configuration.ts';
import { createEtcd, type SimEtcd } from './etcd.ts';
import { startTrueTime } from './expiry.ts';
import type { Issuer } from './issuer.ts';
import { createKubernetes, type SimKubernetes } from './kubernetes.ts';
import { createMachine, type SimMachine } from './machine.ts';
import type { Mint } from './mint.ts';
import { createRandom, hashOf, type Random } from './random.ts';
import { startTicks } from './ticks.ts';
import { MEASURED, type Timing } from './timing.ts';
import { createVirtualClock, type VirtualClock } from './virtual-clock.ts';

/** The options for creating an in-memory cluster for fault-injection tests. */
export interface WorldOptions {
  readonly seed: number;
  readonly controlPlanes: number;
  readonly workers: number;
  /** The Talos version of every node. Defaults to 1.14.1. */
  readonly talosVersion?: string;
  /** The machine config format. Defaults to `typed`, but Talos versions before 1.14 support only `legacy`. */
  readonly shape?: GeneratedShape;
  readonly timing?: Partial<Timing>;
  /** Ports of every machine that this host cannot reach, as behind a firewall. */
  readonly closedPorts?: readonly number[];
  /** Workers that only the other nodes can reach. */
  readonly firewalled?: readonly string[];
  /** Machines whose kubelets do not register (`skipNodeRegistration`). */
  readonly standalone?: readonly string[];
  /** Where the API servers of the control planes listen, in their order; 6443 where none is given. */
  readonly apiServerPorts?: readonly number[];
  /** Nodes reach each other through KubeSpan. This host is outside the mesh. */
  readonly kubeSpan?: boolean;
  /** The control planes share a Talos virtual IP. */
  readonly virtualIp?: boolean;
  /** The kubelets serve certificates that the Kubernetes CA has signed. */
  readonly serverTlsBootstrap?: boolean;
  /** The URL of the Kubernetes API in every config. */
  readonly endpoint?: string;
  /** The owner's change to every generated config. */
  readonly patch?: ((config: string) => string) | undefined;
  readonly mint: Mint;
}

/** A node that exists from the start, with its config. */
export interface Placement {
  readonly name: string;
  readonly role: 'controlplane' | 'worker';
  readonly address: string;
  readonly config: string;
  /** Whether the kubelet runs without registering a Node (`skipNodeRegistration`). */
  readonly isStandalone?: boolean;
}

/** The inputs of a simulated cluster, whether for fault-injection tests or a lab. */
export interface Foundation<M extends Issuer> {
  readonly seed: number;
  readonly clock: VirtualClock;
  readonly mint: M;
  readonly bundle: SecretsBundle;
  readonly placements: readonly Placement[];
  /** The Talos version of every node, such as `1.14.1`. */
  readonly version: string;
  readonly timing: Timing;
  /** Ports that Ichor's host cannot reach on any node, as if behind a firewall. */
  readonly closedPorts?: readonly number[];
  /** Workers that only the other nodes can reach. */
  readonly firewalled?: readonly string[];
  /** Receives every trace line instead of storing it, for long-running simulations. */
  readonly onTrace?: (line: TraceLine) => void;
}

/** One line of the simulation's event trace. It has names instead of key material, so it is the same on every host. */
export interface TraceLine {
  /** When the event happened, in virtual milliseconds since the simulation started. */
  readonly at: number;
  readonly what: string;
}

/** A Node without a machine. Its address is empty if it has none. */
export type StrayNode = Pick<SimMachine, 'name' | 'address' | 'role' | 'version' | 'node'>;

/** A cluster in memory: machines, etcd, Kubernetes, one clock, one seed. */
export interface World<M extends Issuer = Issuer> {
  readonly clock: VirtualClock;
  readonly mint: M;
  readonly timing: Timing;
  readonly closedPorts: readonly number[];
  /** Workers that only the other nodes can reach. */
  readonly firewalled: readonly string[];
  /** The root of each List call for a pod's volume that has reached a node, oldest first. */
  readonly listings: string[];
  readonly bundle: SecretsBundle;
  readonly etcd: SimEtcd;
  readonly kubernetes: SimKubernetes;
  /** Returns all nodes: control planes first, then workers, each sorted by name. */
  machines(): readonly SimMachine[];
  planes(): readonly SimMachine[];
  find(name: string): SimMachine | undefined;
  at(address: string): SimMachine | undefined;
  /** Adds a node with an empty disk, which the caller must then boot. Its Node appears with its first heartbeat. */
  add(options: Omit<Placement, 'address'> & { readonly address?: string }): SimMachine;
  remove(name: string): void;
  /** Puts `next` in the place of `machine`. */
  exchange(machine: SimMachine, next: SimMachine): void;
  /** Machines that are destroyed. Each stays among `machines` until its Node is deleted or it is replaced. */
  readonly lost: WeakSet<SimMachine>;
  readonly strayNodes: Map<string, StrayNode>;
  /** Returns an independent, named stream of random numbers. */
  random(stream: string): Random;
  trace(what: string): void;
  readonly lines: readonly TraceLine[];
  /** A hash of the trace, which is identical for the same seed on any host. */
  hash(): string;
}

/** The IP address of a node in an in-memory cluster. Nothing listens on it. */
function addressOf(role: 'controlplane' | 'worker', number: number): string {
  return `10.5.${role === 'controlplane' ? 0 : 1 + (number >> 8)}.${number & 255}`;
}

/** Creates a healthy, long-running cluster for fault-injection tests, with pre-generated CAs and a virtual clock. */
export function createWorld(options: WorldOptions): World<Mint> {
  const { mint } = options;
  const { bundle } = mint.bundle();
  const placements: Placement[] = [];
  for (const role of ['controlplane', 'worker'] as const) {
    const count = role === 'controlplane' ? options.controlPlanes : options.workers;
    for (let index = 1; index <= count; index += 1) {
      const name = `${role === 'controlplane' ? 'cp' : 'w'}${index}`;
      const apiServerPort = options.apiServerPorts?.[placements.length];
      const shape = options.shape ?? 'typed';
      const generated = writeConfiguration({
        role,
        shape,
        bundle,
        hostname: name,
        apiServerPort,
        kubeSpan: options.kubeSpan,
        virtualIp: options.virtualIp,
        serverTlsBootstrap: options.serverTlsBootstrap,
        ...(options.endpoint !== undefined && { endpoint: options.endpoint }),
      });
      const config = options.patch?.(generated) ?? generated;
      const isStandalone = options.standalone?.includes(name) === true;
      placements.push({ name, role, config, address: addressOf(role, placements.length + 1), isStandalone });
    }
  }
  return foundWorld({
    seed: options.seed,
    clock: createVirtualClock(mint.startsAt),
    mint,
    bundle,
    placements,
    version: options.talosVersion ?? '1.14.1',
    timing: { ...MEASURED, ...options.timing },
    closedPorts: options.closedPorts ?? [],
    firewalled: options.firewalled ?? [],
  });
}

/** Creates a healthy, long-running cluster from the given nodes. */
export function foundWorld<M extends Issuer>(foundation: Foundation<M>): World<M> {
  const { seed, clock, mint, bundle, version, onTrace } = foundation;
  startTrueTime(clock);
  const machines: SimMachine[] = [];
  // Lookup tables of the nodes. They are read very often, so they are rebuilt only when the set of nodes changes.
  let controlPlanes: readonly SimMachine[] = [];
  let byName: ReadonlyMap<string, SimMachine> = new Map();
  let byAddress: ReadonlyMap<string, SimMachine> = new Map();
  const lines: TraceLine[] = [];
  let made = 0;
  let digest = 0x811c9dc5;

  function place({ name, role, address, config, isStandalone = false }: Placement, isNew: boolean): SimMachine {
    made += 1;
    const machine = createMachine({
      name,
      role,
      config,
      address,
      version,
      now: clock.now(),
      elapsed: clock.monotonic(),
      uid: `node-${name}-${made}`,
      number: made,
      isNew,
      isStandalone,
    });
    machine.others = mint.otherInputs?.(config);
    if (machine.plane !== undefined) machine.plane.etcd.startedWith = machine.others?.etcd;
    machines.push(machine);
    index();
    return machine;
  }

  function index(): void {
    machines.sort((a, b) => (a.role === b.role ? (a.name < b.name ? -1 : 1) : a.role === 'controlplane' ? -1 : 1));
    controlPlanes = machines.filter((machine) => machine.role === 'controlplane');
    byName = new Map(machines.map((machine) => [machine.name, machine]));
    byAddress = new Map(machines.map((machine) => [machine.address, machine]));
  }

  for (const placement of foundation.placements) place(placement, false);
  const planes = (): readonly SimMachine[] => controlPlanes;
  const random = (stream: string): Random => createRandom(seed, stream);
  const world: World<M> = {
    clock,
    mint,
    timing: foundation.timing,
    closedPorts: foundation.closedPorts ?? [],
    firewalled: foundation.firewalled ?? [],
    listings: [],
    bundle,
    etcd: createEtcd({ clock, random: random('etcd'), planes }),
    kubernetes: createKubernetes(),
    machines: () => machines,
    planes,
    find: (name) => byName.get(name),
    at: (address) => byAddress.get(address),
    add: (options) => place({ address: addressOf(options.role, made + 1), ...options }, true),
    remove(name) {
      const at = machines.findIndex((machine) => machine.name === name);
      if (at < 0) return;
      machines.splice(at, 1);
      index();
    },
    exchange(machine, next) {
      machines.splice(machines.indexOf(machine), 1, next);
      index();
    },
    lost: new WeakSet(),
    strayNodes: new Map(),
    random,
    trace(what) {
      const line = { at: clock.monotonic(), what };
      if (onTrace === undefined) lines.push(line);
      else onTrace(line);
      digest = (Math.imul(digest, 0x01000193) ^ hashOf(`${line.at} ${what}`)) >>> 0;
    },
    lines,
    hash: () => digest.toString(16).padStart(8, '0'),
  };
  world.kubernetes.begin(world);
  for (const plane of planes()) applyBootstrapManifest(world, plane);
  startTicks(world);
  return world;
}
