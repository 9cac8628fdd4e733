import { isApiServerReady, type SimMachine, type World } from '../simulator/index.ts';
import type { FaultInForce } from './faults.ts';

/** What a machine is doing. */
export type MachineState = 'running' | 'rebooting' | 'off' | 'cut-off';

/** One machine of a lab. */
export interface MachineStatus {
  readonly name: string;
  readonly role: 'controlplane' | 'worker';
  readonly address: string;
  readonly talosVersion: string;
  readonly state: MachineState;
  /** Reboots since the lab was started. */
  readonly reboots: number;
  /** Whether its Node is Ready. */
  readonly node: 'Ready' | 'NotReady' | 'Unknown';
  readonly schedulable: boolean;
  /** The state of the node's etcd member. Absent on workers, as are `apiServer` and `apiServerPort`. */
  readonly etcd?: 'leader' | 'healthy' | 'unhealthy';
  readonly apiServer?: 'ready' | 'not ready';
  /** The port that kube-apiserver listens on. */
  readonly apiServerPort?: number;
}

/** A lab as `ichor lab status` shows it. */
export interface LabStatus {
  readonly directory: string;
  /** The ID of the process that runs the lab. */
  readonly pid: number;
  /** When the lab was started, in RFC 3339 format. */
  readonly startedAt: string;
  readonly bootSeconds: number;
  /** URL of the Kubernetes API. */
  readonly endpoint: string;
  /** Present if the endpoint and the nodes can be reached only through the lab's proxy. */
  readonly proxyUrl?: string;
  readonly machines: readonly MachineStatus[];
  readonly etcdAlarms: readonly string[];
  readonly faults: readonly FaultInForce[];
  /** Resident memory of the process in bytes. */
  readonly memoryBytes: number;
  /** Present if the lab runs a controller. */
  readonly controller?: ControllerStatus;
}

/** The controller of a lab. */
export interface ControllerStatus {
  /** The ID of its process. Absent between an exit and the next start. */
  readonly pid: number | undefined;
  /** The paths of the management API's kubeconfig, the controller's log, and a TalosOperation to try. */
  readonly kubeconfig: string;
  readonly log: string;
  readonly example: string;
  /** A link that opens the web UI, signed in. It holds the token of the management API. */
  readonly ui: string;
  /** The URL of the controller's metrics. */
  readonly metrics: string;
}

/** One machine as it is now. */
export function machineStatus(world: World, machine: SimMachine, faults: readonly FaultInForce[]): MachineStatus {
  const { name, role, address, version, boot, node, plane } = machine;
  return {
    name,
    role,
    address,
    talosVersion: version,
    state: stateOf(machine, faults),
    // The boot counter of a node that was added later starts at a multiple of 1,000, so remove that offset.
    reboots: (boot % 1_000) - 1,
    node: NODE_WORDS[node?.ready ?? 'Unknown'],
    schedulable: node?.unschedulable !== true,
    ...(plane === undefined
      ? {}
      : {
          etcd: etcdOf(world, machine),
          apiServer: isApiServerReady(world, machine) ? ('ready' as const) : ('not ready' as const),
          apiServerPort: plane.apiServer.port,
        }),
  };
}

const NODE_WORDS = { True: 'Ready', False: 'NotReady', Unknown: 'Unknown' } as const;

function stateOf({ name, isUp, isRebooting, isCutOff }: SimMachine, faults: readonly FaultInForce[]): MachineState {
  if (isCutOff) return 'cut-off';
  if (isUp) return isRebooting ? 'rebooting' : 'running';
  return faults.some((each) => each.fault === 'power-loss' && each.machine === name) ? 'off' : 'rebooting';
}

function etcdOf({ etcd }: World, machine: SimMachine): 'leader' | 'healthy' | 'unhealthy' {
  if (!etcd.isHealthy(machine)) return 'unhealthy';
  return etcd.leader === machine.name ? 'leader' : 'healthy';
}
