import type {
  CaRotationStatus,
  CaTarget,
  JoinRotationStatus,
  JoinTarget,
  KeyRotationStatus,
  KeyTarget,
  OperationCondition,
  OperationStage,
  OperationStatus,
  Reason,
  Remedies,
  RepairStatus,
  Subject,
} from '../../api/v1alpha1/index.ts';
import type { KeyEffect } from './keys/effects.ts';
import type { Position } from './keys/route.ts';
import type { RepairRecord } from './repair/model.ts';
import type { RestartEffect } from './workloads/model.ts';

/** What one apply changes in a machine config. Secrets whose fields are absent stay unchanged. */
export interface ConfigChange {
  /** The stage whose CA settings the node gets. */
  readonly stage?: 'Accepting' | 'Issuing' | 'Dropping';
  /** The CAs to change, if not all of the operation's. */
  readonly targets?: readonly CaTarget[];
  /** The key rotation step whose keys the node gets. */
  readonly position?: Position;
  /** The join secrets to replace. */
  readonly join?: readonly JoinTarget[];
  /** The secrets to set to the bundle's, in a repair. */
  readonly restore?: {
    readonly cas: readonly CaTarget[];
    readonly keys: readonly KeyTarget[];
    readonly join: readonly JoinTarget[];
  };
  /** Applies in try mode: Talos restores the previous config after this time. */
  readonly tryMs?: number;
}

/** The actions that apply a machine config. */
export type ConfigEffect =
  | ({ readonly kind: 'apply-config' | 'apply-keys'; readonly machine: string } & ConfigChange)
  /** Several workers at once, after the canary. */
  | ({ readonly kind: 'apply-configs'; readonly machines: readonly string[] } & ConfigChange)
  /** Rolls the CAs of a node back by one stage, during an abort. */
  | { readonly kind: 'revert-config'; readonly machine: string; readonly to: 'Accepting' | 'Before' };

const CONFIG_EFFECTS: Readonly<Record<ConfigEffect['kind'], true>> = {
  'apply-config': true,
  'apply-keys': true,
  'apply-configs': true,
  'revert-config': true,
};

/** Whether an action applies a machine config. Such a call is recorded as in flight until its outcome is known. */
export function isConfigEffect(effect: Effect): effect is ConfigEffect {
  return effect.kind in CONFIG_EFFECTS;
}

/** The nodes that an action is sent to. */
export function machinesOf(effect: Effect): readonly string[] {
  if ('machines' in effect) return effect.machines;
  return 'machine' in effect ? [effect.machine] : [];
}

/** One change to the cluster or the store. At most one is in flight per cluster. */
export type Effect =
  | ConfigEffect
  | KeyEffect
  /** Creates the new CAs and stores them durably, before any node gets them. */
  | { readonly kind: 'write-record'; readonly targets: readonly CaTarget[] }
  /** Changes only the operation's status. */
  | { readonly kind: 'update-status' }
  /** Enters a stage, and discards any acknowledgement that was given before it. */
  | { readonly kind: 'enter-stage'; readonly stage: OperationStage }
  /** Calls the evacuation hook once, and stores its result in the status. */
  | { readonly kind: 'evacuate'; readonly machine: string }
  | { readonly kind: 'readmit'; readonly machine: string }
  | { readonly kind: 'cordon'; readonly machine: string }
  /** Evicts the node's pods, except those in `spare`, as `namespace/name`. */
  | {
      readonly kind: 'drain';
      readonly machine: string;
      readonly spare?: readonly string[];
      readonly force?: readonly string[];
    }
  | { readonly kind: 'forfeit-leadership'; readonly machine: string }
  /** Reboots a node. If `staged` is set, that change is first applied in staged mode. */
  | { readonly kind: 'reboot'; readonly machine: string; readonly staged?: ConfigChange }
  | { readonly kind: 'uncordon'; readonly machine: string }
  /** Removes the etcd member of a lost control plane, if it has one, and its Node. */
  | { readonly kind: 'retire-node'; readonly machine: string; readonly memberId: string | undefined }
  | { readonly kind: 'write-join-record'; readonly targets: readonly JoinTarget[] }
  | { readonly kind: 'delete-bootstrap-secret' }
  /** Creates the Secret of the new bootstrap token if Talos has not. */
  | { readonly kind: 'create-bootstrap-secret' }
  | { readonly kind: 'write-repair-record'; readonly record: RepairRecord }
  | { readonly kind: 'revoke-stale-tokens' }
  | { readonly kind: 'restart-apid'; readonly machines: readonly string[] }
  /** Writes the new secrets to the bundle. An abort sets `only` to write just the join secrets. */
  | { readonly kind: 'replace-bundle'; readonly only?: 'join' }
  | { readonly kind: 'reset-authentication'; readonly uid: string }
  | { readonly kind: 'restart-kubelet'; readonly machine: string }
  | { readonly kind: 'publish-root-ca-bundle' }
  | { readonly kind: 'remove-root-ca-bundle' }
  | RestartEffect
  /** Removes the rotation records, applies `spec.previousBundle` to the old bundle, and releases the finalizer. */
  | { readonly kind: 'complete' }
  /**
   * Ends an abort: removes the finalizer and, unless it is another operation's, the rotation record. The old CAs stay.
   */
  | { readonly kind: 'abandon'; readonly uncordon: readonly string[]; readonly keepsRecord?: true };

/**
 * Takes a kube-apiserver out of the `kubernetes` Service. The apply, restart or reboot that ends its process follows in
 * the same reconcile.
 */
export interface ApiServerStop {
  readonly kind: 'stop-api-server';
  readonly machine: string;
  readonly container: string;
  /** How long the kube-apiserver keeps serving after SIGTERM. */
  readonly delayMs: number;
}

type Progress = CaRotationStatus & RepairStatus & JoinRotationStatus & Omit<KeyRotationStatus, keyof CaRotationStatus>;

/** Changes to the status; `undefined` removes a field. */
export type StatusPatch = { readonly [K in keyof Progress]?: Progress[K] | undefined };

/** A fault that Ichor is waiting on, and the time at which the operation becomes blocked if the fault persists. */
export type Wait = NonNullable<CaRotationStatus['waits']>[number];

/**
 * What an operation does next, as returned by `decide`. The status, events, metrics and the CLI all render this one
 * value.
 */
export type Decision =
  | {
      readonly kind: 'act';
      readonly effect: Effect;
      readonly reason: Reason;
      readonly message: string;
      /**
       * Set if the action retries a step that has failed or is late. A blocked operation stays blocked during a retry.
       */
      readonly isRetry?: true;
      /** Set if the action removes the acknowledgement of the hand-off. */
      readonly dropsHandoff?: true;
      /** The kube-apiserver to stop just before the action, once the status changes in `mark` are stored. */
      readonly stop?: ApiServerStop;
      /** Status changes that are stored durably before the action runs. */
      readonly mark?: StatusPatch;
      /** Status changes that are stored after the action succeeds. */
      readonly after?: StatusPatch;
      readonly conditions?: readonly Omit<OperationCondition, 'lastTransitionTime'>[];
    }
  | {
      readonly kind: 'wait';
      readonly reason: Reason;
      readonly message: string;
      readonly awaits?: string;
      readonly subject?: Subject;
      readonly recheckAfterMs: number;
      /**
       * The nodes whose state can end the wait. Empty if only the user or time can end it, and absent if any node can.
       */
      readonly watch?: readonly string[];
      /** The time left in a long wait that only time ends. */
      readonly leftMs?: number;
      /** When the wait becomes a block. Absent if it ends by itself or when the user confirms. */
      readonly limit?: Wait;
      /** How long a wait with a limit has lasted. Absent at its start. */
      readonly waitedMs?: number;
    }
  | (Omit<Blocker, 'machines'> & { readonly kind: 'blocked'; readonly recheckAfterMs: number })
  | { readonly kind: 'done'; readonly reason: 'Completed' | 'Abandoning'; readonly message: string };

/** A result of `decide` that tells the engine to perform an action. */
export type Act = Extract<Decision, { kind: 'act' }>;

/** A result of `decide` that tells the engine to wait. */
export type Waiting = Extract<Decision, { kind: 'wait' }>;

/** Why a step may not be taken now. */
export interface Blocker {
  readonly reason: Reason;
  /** Names the machine, what was found and what was expected. */
  readonly message: string;
  /** What a wait says in place of the message, if `wait-wording.ts` has nothing as good for the reason. */
  readonly awaits?: string;
  /** What the message is about. By default, that is the first of `machines`. */
  readonly subject?: Subject;
  /** The nodes whose state causes the block. Absent if the block also depends on anything else. */
  readonly machines?: readonly string[];
  /** Replaces the remedies that `remedies/table.ts` has for the reason. */
  readonly remedies?: Remedies;
}

/** How soon to observe again during a step. */
export const RECHECK_MS = 1_500;

/**
 * How soon to observe again while one node restarts its processes. That takes seconds, and the next node waits for it.
 */
export const PROVING_RECHECK_MS = 500;

/** How soon to observe again during a timed wait. */
export const SETTLE_RECHECK_MS = 5_000;

/** How soon to observe again when the user has to act. */
export const BLOCKED_RECHECK_MS = 30_000;

/** Builds the result that tells the engine to perform an action. */
export function act(effect: Effect, reason: Reason, message: string, rest: Partial<Act> = {}): Act {
  return { kind: 'act', effect, reason, message, ...rest };
}

/** Builds an action that changes only the operation's status. */
export function updateStatus(reason: Reason, message: string, mark: StatusPatch): Act {
  return act({ kind: 'update-status' }, reason, message, { mark });
}

/** A wait for something that is expected to happen by itself. */
export function waitFor(blocker: Blocker, recheckAfterMs: number = RECHECK_MS): Waiting {
  const { reason, message, awaits, machines, subject } = blocker;
  return {
    kind: 'wait',
    reason,
    message,
    ...(awaits && { awaits }),
    ...(subject && { subject }),
    recheckAfterMs,
    ...(machines === undefined ? {} : { watch: machines }),
  };
}

/** A wait for a period to end. Nothing is wrong, so the user reads its message. */
export function waitOut(blocker: Blocker, leftMs: number): Decision {
  return waitFor({ awaits: blocker.message, ...blocker }, Math.min(SETTLE_RECHECK_MS, Math.max(1, leftMs)));
}

/** A wait of minutes whose end is known, so that the estimate of the remaining time can include it. */
export function countDown(blocker: Blocker, leftMs: number): Decision {
  return { ...waitFor({ awaits: blocker.message, ...blocker }, Math.min(leftMs, BLOCKED_RECHECK_MS)), leftMs };
}

/** A stop that needs the user. */
export function blockedBy({ reason, message, remedies, machines: [node] = [], subject: given }: Blocker): Decision {
  const subject = node === undefined ? given : { node, ...given };
  return {
    kind: 'blocked',
    reason,
    message,
    ...(subject && { subject }),
    ...(remedies && { remedies }),
    recheckAfterMs: BLOCKED_RECHECK_MS,
  };
}

/** Whether the chosen action retries the step that the operation is blocked on. A retry does not count as progress. */
export function retriesBlock({ phase, reason }: OperationStatus, decision: Decision): boolean {
  return decision.kind === 'act' && decision.isRetry === true && phase === 'Paused' && reason === decision.reason;
}
