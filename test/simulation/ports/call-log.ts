import type { OperationStage } from '../../../api/v1alpha1/index.ts';
import type { SimMachine } from '../../../internal/simulator/machine.ts';
import type { Certificate } from '../../../pkg/pki/index.ts';
import type { Transmission } from './wire.ts';

/** A mutating call to a node. */
export interface Request {
  /** Its name in the Talos API, or `Restart kube-apiserver`. */
  readonly call: string;
  /** The machine that receives it. */
  readonly machine: SimMachine;
  /** The name of the node that Ichor meant. */
  readonly intended: string;
  /** The CAs that Ichor accepts from the peer. */
  readonly trust: readonly Certificate[];
  /** For an apply. */
  readonly config?: string;
  readonly isStaged?: boolean;
  /** The ID of the etcd member to remove. */
  readonly member?: string;
}

/** A reboot that a node began for Ichor, and the boot that it ends. */
export interface Reboot {
  readonly machine: string;
  readonly bootId: string;
}

/** A leaf that the product had made. */
export interface Issued {
  readonly subject: string;
  readonly usages: readonly string[];
  readonly validityMs: number;
}

/** The last time that a machine answered a call. */
export interface Read {
  at: number;
  bootId: string;
}

/** What the processes of a run asked for and sent, beyond the calls that change something. */
export interface CallLog {
  /** When each machine was last read over its own API, by the call, and in which boot. */
  readonly reads: Map<string, Map<string, Read>>;
  /** Requests to API servers: method and path, names left out. */
  readonly requests: Set<string>;
  readonly reboots: Reboot[];
  readonly issued: Issued[];
  /** Addresses of API servers that were asked again before their Retry-After was over. */
  readonly askedTooSoon: string[];
  /** Since when the readings may have been made on which each stage was entered; virtual milliseconds. */
  readonly entered: Map<OperationStage, number>;
  /** The calls that were made while a new process looked at the completed operation. */
  afterDone: readonly string[];
  /** Called for everything that a process sends. */
  onSend?: (transmission: Transmission) => void;
  /** Called before each mutating call to a node. */
  onRequest?: (request: Request) => void;
  /** Wraps each write to the store. */
  onWrite?: <T>(write: () => T) => T;
  /** The reads of one machine, to be noted in. */
  readsOf(machine: string): Map<string, Read>;
}

/** An empty one. */
export function createCallLog(): CallLog {
  const reads: CallLog['reads'] = new Map();
  return {
    reads,
    requests: new Set(),
    reboots: [],
    issued: [],
    askedTooSoon: [],
    entered: new Map(),
    afterDone: [],
    readsOf(machine) {
      const known = reads.get(machine);
      if (known !== undefined) return known;
      const mine = new Map<string, Read>();
      reads.set(machine, mine);
      return mine;
    },
  };
}
