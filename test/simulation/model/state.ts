/**
 * One state of the protocol: the store, Ichor's current action, and the state of every control plane. Values are small
 * named numbers, because there are millions of states and each is packed into a few 32-bit words.
 */
export interface State extends Status, Process, Left {
  readonly machines: readonly Machine[];
}

/** What the store holds: it outlives every crash (`status.caRotation`, the record, the bundle). */
export interface Status {
  readonly stage: Value<typeof STAGE>;
  /** Whether the new certificate authorities and their keys are in the rotation record. */
  readonly stored: boolean;
  /** Whether the bundle holds the new CAs. */
  readonly replaced: boolean;
  /** Whether the operation's finalizer has been removed, so that no work is left. */
  readonly released: boolean;
  /**
   * The node that is being rebooted, or {@link NOBODY}, and whether it still has the boot ID from before that reboot.
   */
  readonly marker: number;
  readonly markerHere: boolean;
  /** The machine that is being drained, and the one that was asked to hand over the leadership of etcd. */
  readonly draining: number;
  readonly forfeited: number;
}

/** Ichor's in-memory state from an observation until the last write that results from it. A crash loses this state. */
export interface Process {
  readonly doing: Value<typeof DOING>;
  readonly step: Value<typeof STEP>;
  readonly target: number;
  /** Whether the target node has not rebooted since it was observed. */
  readonly sameBoot: boolean;
}

/** How many faults may still come; {@link ENDLESS} is any number of them. */
export interface Left {
  readonly calls: number;
  readonly foreign: number;
  readonly restores: number;
}

/** One control plane. A config is represented by its index in {@link CONFIGURATIONS}. */
export interface Machine {
  /** The node's stored config, and the config from which its controllers have generated certificates. */
  readonly config: number;
  readonly took: number;
  /** The CAs that the node's etcd and kube-apiserver trust. Each reads them only at startup. */
  readonly pool: Value<typeof POOL>;
  readonly apiPool: Value<typeof POOL>;
  readonly phase: Value<typeof PHASE>;
  /** Whether Ichor took the node down. */
  readonly byUs: boolean;
  /** Whether, by Ichor's status, the node has received this stage's config, and whether it has rebooted since. */
  readonly told: Value<typeof TOLD>;
  readonly cordon: Value<typeof CORDON>;
  /** The status entry that records a call to the node that may be in flight. */
  readonly note: Value<typeof NOTE>;
  /** A call in flight that Ichor no longer waits for: 0 is none, 1 to 3 an apply of that stage, and 4 a reboot. */
  readonly call: number;
  /** A request to Kubernetes that is in flight and that Ichor no longer waits for. */
  readonly late: Value<typeof LATE>;
  /** Whether the node was restored from an older disk and has not served since. */
  readonly restored: boolean;
}

/** The union of the values of an object of named constants. */
export type Value<T> = T[keyof T];

/** The successive configs of a node during a rotation, named after the stage that applies each. */
export const CONFIGURATIONS = ['Before', 'Accepting', 'Issuing', 'Dropping'] as const;

/** Stages of the rotation, in their order. */
export const STAGE = {
  Pending: 0,
  Accepting: 1,
  AwaitingCredentials: 2,
  Issuing: 3,
  Dropping: 4,
  Finalizing: 5,
  Done: 6,
} as const;

/** Ichor's actions. It performs one at a time. */
export const DOING = {
  nothing: 0,
  apply: 1,
  cordon: 2,
  /** Only records the node in the status, because it is already cordoned. */
  choose: 3,
  forfeit: 4,
  reboot: 5,
  /** Repeats a reboot request that had no effect. */
  retry: 6,
  /** Uncordons a node that has rebooted, and clears the pending reboot from the status. */
  back: 7,
  /** Uncordons a node whose drain has ended, and leaves any pending reboot in the status. */
  release: 8,
  /** Uncordons any node that is still cordoned at the end. */
  leftover: 9,
  enter: 10,
  record: 11,
  replace: 12,
  complete: 13,
  /** Forgets a call that can no longer land. */
  forget: 14,
  /** Records the boot of a node that has the stage's config but no record of receiving it. */
  remember: 15,
  /** Evicts pods. The model chooses and performs this action in one step, so it is never stored in a state. */
  drain: 16,
} as const;

/** The progress of an action: decided, recorded in the store, sent and answered, or sent and refused. */
export const STEP = { decided: 0, marked: 1, replied: 2, refused: 3 } as const;

/** Certificate authorities that a process trusts; `none` while it does not run. */
export const POOL = { none: 0, old: 1, both: 2, new: 3 } as const;

/** What runs on a machine. */
export const PHASE = {
  serving: 0,
  /** All services run, but the static pods are about to restart. */
  due: 1,
  /** etcd runs, but the static pods are down. */
  podsDown: 2,
  /** All services run except etcd. */
  etcdDown: 3,
  /** All services still run, but the node is about to go down for a reboot. */
  stopping: 4,
  down: 5,
  /** Only Talos runs. */
  booting: 6,
  /** The static pods have started and are not ready. */
  starting: 7,
} as const;

/** Whether a node has received this stage's config: not yet, in its current boot, or in an earlier boot. */
export const TOLD = { not: 0, here: 1, before: 2 } as const;

/** A Node is schedulable, cordoned, or cordoned and drained. */
export const CORDON = { open: 0, cordoned: 1, drained: 2 } as const;

/** The call that the status records as in flight to a node, sent in its current boot (`Here`) or an earlier one. */
export const NOTE = { none: 0, applyHere: 1, applyBefore: 2, rebootHere: 3, rebootBefore: 4 } as const;

/** A request to Kubernetes that lands later. */
export const LATE = { none: 0, cordon: 1, uncordon: 2 } as const;

/** The value of {@link Machine.call} that means that a reboot request is in flight. */
export const REBOOT = 4;

/** Means "no node" in {@link Status.marker} and similar fields. */
export const NOBODY = 7;

/** Means an unlimited number of faults in {@link Left}. */
export const ENDLESS = 3;

/** A healthy cluster before the rotation. */
export function initialState(controlPlanes: number, left: Left): State {
  const machine: Machine = {
    config: 0,
    took: 0,
    pool: POOL.old,
    apiPool: POOL.old,
    phase: PHASE.serving,
    byUs: false,
    told: TOLD.not,
    cordon: CORDON.open,
    note: NOTE.none,
    call: 0,
    late: LATE.none,
    restored: false,
  };
  return {
    stage: STAGE.Pending,
    stored: false,
    replaced: false,
    released: false,
    marker: NOBODY,
    markerHere: false,
    draining: NOBODY,
    forfeited: NOBODY,
    ...IDLE,
    ...left,
    machines: Array.from({ length: controlPlanes }, () => machine),
  };
}

/** Ichor's state just before a reconcile. */
export const IDLE: Process = { doing: DOING.nothing, step: STEP.decided, target: NOBODY, sameBoot: false };

/** The state with one machine changed. */
export function withMachine(state: State, index: number, change: Partial<Machine>): State {
  const machines = state.machines.slice();
  machines[index] = { ...machineAt(state, index), ...change };
  return { ...state, machines };
}

/** The node at an index that must be valid. */
export function machineAt({ machines }: State, index: number): Machine {
  const machine = machines[index];
  if (machine === undefined) throw new Error(`the model has no machine ${index}`);
  return machine;
}

/** The configuration that machines carry in a stage. */
export function configOf(stage: State['stage']): number {
  return CONFIG_OF_STAGE[stage];
}

const CONFIG_OF_STAGE = [0, 1, 1, 2, 3, 3, 3] as const;

/** The CAs that a process trusts if it starts with this config. */
export function poolOf(config: number): Machine['pool'] {
  return config === 0 ? POOL.old : config === 3 ? POOL.new : POOL.both;
}
