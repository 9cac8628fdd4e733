import type { OperationStage } from '../../../api/v1alpha1/index.ts';
import type { SimMachine } from '../../../internal/simulator/machine.ts';
import type { Certificate } from '../../../pkg/pki/index.ts';
import type { Transmission } from './wire.ts';

/** A mutating call to a node. */
export interface Request {
  /** The name of the Talos API method, or `Restart kube-apiserver`. */
  readonly call: string;
  /** The machine that receives the call. */
  readonly machine: SimMachine;
  /** The name of the node that Ichor meant. */
  readonly intended: string;
  /** The CAs that Ichor accepts from the peer. */
  readonly trust: readonly Certificate[];
  /** The config that is sent, if the call is an apply. */
  readonly config?: string;
  readonly isStaged?: boolean;
  /** The ID of the etcd member to remove. */
  readonly member?: string;
}

/** A reboot that a node began at Ichor's request, with the node's boot ID from before the reboot. */
export interface Reboot {
  readonly machine: string;
  readonly bootId: string;
}

/** A leaf certificate that was issued for Ichor. */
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

/** What Ichor's processes requested and sent during a run, in addition to the mutating calls. */
export interface CallLog {
  /** When, and in which boot, each node last answered each read call on its own API. */
  readonly reads: Map<string, Map<string, Read>>;
  /** The method and path of each request to an API server, without object names. */
  readonly requests: Set<string>;
  readonly reboots: Reboot[];
  readonly issued: Issued[];
  /** Addresses of API servers that were asked again before their Retry-After was over. */
  readonly askedTooSoon: string[];
  /** For each stage, the virtual time of the oldest read that Ichor relied on when it entered that stage. */
  readonly entered: Map<OperationStage, number>;
  /** The calls that a new process made when it reconciled the completed operation. */
  afterDone: readonly string[];
  /** Called for everything that a process sends. */
  onSend?: (transmission: Transmission) => void;
  /** Called before each mutating call to a node. */
  onRequest?: (request: Request) => void;
  /** Wraps each write to the store. */
  onWrite?: <T>(write: () => T) => T;
  /** Returns the mutable map of one node's reads. */
  readsOf(machine: string): Map<string, Read>;
}

/** Creates an empty call log. */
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
