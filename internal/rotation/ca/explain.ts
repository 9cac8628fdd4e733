import {
  adviceText,
  isAtLeast,
  isBeingAborted,
  isCaTarget,
  type OperationStage,
  type OperationStatus,
  type Reason,
  type Remedy,
  type TalosOperation,
  targetsOfOperation,
} from '../../../api/v1alpha1/index.ts';
import { type ConfigChange, type Decision, type Effect, machinesOf } from '../decision.ts';
import { STEP_WORDS, wordsForKeyEffect } from '../keys/effects.ts';
import { isBlocked } from '../queue.ts';
import { USERS_TURN } from '../remedies/index.ts';
import { type Addressed, adviceAbout } from '../remedies/talosctl.ts';
import { needsAdvice } from '../report-text.ts';
import { openStages, stageSummary } from '../summaries.ts';

/** The state of an operation and its cause, which `ichor operation explain` formats and prints. */
export interface Explanation {
  readonly operation: string;
  readonly stage: OperationStage;
  readonly state: 'acting' | 'waiting' | 'blocked' | 'done';
  readonly reason: Reason;
  readonly message: string;
  /** What a person can do about it. */
  readonly advice: string;
  /** The advice as structured remedies, best first. Empty unless the operation needs the user. */
  readonly remedies: readonly Remedy[];
  /** Whether the operation cannot continue until the user acts. */
  readonly needsSomebody: boolean;
  /** Since when the operation has reported this reason in this stage. Absent if the reason is new. */
  readonly since?: string;
  /** A description of the action that Ichor takes. Absent if it takes none. */
  readonly effect?: string;
  /** Milliseconds until the next reconcile. Absent if that is immediate, or if there is none. */
  readonly recheckAfterMs?: number;
  /** The stages that come after this one, in order. */
  readonly next: readonly { readonly stage: OperationStage; readonly summary: string }[];
  /** The last changes, oldest first. */
  readonly history: OperationStatus['history'];
}

/** A result of `decide`, with the words of `explainedText`. */
type Reported = Decision & Pick<OperationStatus, 'subject'>;

export const NOTHING_TO_DO = 'Nothing. This is a normal step.';

/** Explains an operation from the result of `decide`, or from its stored status alone if no result is given. */
export function explain(
  operation: TalosOperation,
  decision?: Reported,
  found: readonly Remedy[] = [],
  nodes: readonly Addressed[] = [],
): Explanation {
  const { metadata, status } = operation;
  const step = decision ?? said(operation);
  const { reason, message } = step;
  const remedies = decision === undefined && reason === status.reason ? (status.remedies ?? []) : found;
  const state = decision === undefined ? stateOfStatus(status) : STATES[decision.kind];
  const since = sinceOf(status, reason);
  const advice =
    remedies.length > 0 ? adviceText({ reason, remedies }) : adviceAbout(reason, step.subject?.node, nodes);
  return {
    operation: metadata.name,
    stage: status.stage,
    state,
    reason,
    message,
    advice: state === 'blocked' || needsAdvice(step) ? advice : NOTHING_TO_DO,
    remedies,
    needsSomebody: state === 'blocked' || USERS_TURN.has(reason),
    ...(since === undefined ? {} : { since }),
    ...(decision?.kind === 'act' ? { effect: wordsFor(decision.effect) } : {}),
    ...(decision !== undefined && 'recheckAfterMs' in decision ? { recheckAfterMs: decision.recheckAfterMs } : {}),
    next: isBeingAborted(operation) || reason === 'Abandoning' || reason === 'Reverting' ? [] : nextOf(operation),
    history: status.history,
  };
}

/**
 * The reason and message of the status. A pause in the spec overrides them, because the status does not record the
 * pause while no process runs the operation.
 */
function said({ spec, status }: TalosOperation): Pick<OperationStatus, 'reason' | 'message' | 'subject'> {
  if (!spec.paused || status.phase === 'Completed' || status.phase === 'Paused') return status;
  return { reason: 'PausedByUser', message: `paused; before, ${status.reason}: ${status.message}` };
}

const STATES = { act: 'acting', wait: 'waiting', blocked: 'blocked', done: 'done' } as const;

/** An operation is blocked if it was refused, or if Ichor paused it. */
function stateOfStatus(status: OperationStatus): Explanation['state'] {
  if (status.phase === 'Completed') return 'done';
  return isBlocked({ status }) ? 'blocked' : 'waiting';
}

/** The time of the first of the latest consecutive history entries that have this reason and stage. */
function sinceOf({ history, stage }: OperationStatus, reason: Reason): string | undefined {
  const others = history.findLastIndex((entry) => entry.reason !== reason || entry.stage !== stage);
  return history[others + 1]?.time;
}

function nextOf({ spec, status }: TalosOperation): Explanation['next'] {
  return openStages(spec, targetsOfOperation({ spec, status }).filter(isCaTarget))
    .filter((stage) => !isAtLeast(status.stage, stage))
    .map((stage) => ({ stage, summary: stageSummary(spec, stage) }));
}

/** Describes one of Ichor's actions in words. */
export function wordsFor(effect: Effect): string {
  switch (effect.kind) {
    case 'write-record':
      return `generate new CAs for ${effect.targets.join(', ')} and store them`;
    case 'update-status':
      return 'write the status; no node is changed';
    case 'enter-stage':
      return `enter ${effect.stage}`;
    case 'apply-config':
    case 'apply-keys':
    case 'apply-configs':
      return wordsForApply(machinesOf(effect).join(', '), effect);
    case 'revert-config':
      return `remove the new CAs from ${effect.machine}`;
    case 'evacuate':
      return `run the evacuation hook to move storage off ${effect.machine}`;
    case 'readmit':
      return `run the evacuation hook to move storage back to ${effect.machine}`;
    case 'cordon':
      return `cordon ${effect.machine}`;
    case 'drain':
      return `move pods off ${effect.machine}`;
    case 'forfeit-leadership':
      return `ask ${effect.machine} to transfer etcd leadership`;
    case 'reboot':
      return `reboot ${effect.machine}`;
    case 'uncordon':
      return `uncordon ${effect.machine}`;
    case 'retire-node':
      return `remove ${effect.machine} from etcd and Kubernetes`;
    case 'write-join-record':
      return `generate new values for ${effect.targets.join(', ')} and store them`;
    case 'write-repair-record':
      return 'update config-apply.yaml; no node is changed';
    case 'revoke-stale-tokens':
      return 'delete the Secrets of the stale bootstrap tokens';
    case 'create-bootstrap-secret':
      return 'create the Secret of the new bootstrap token';
    case 'delete-bootstrap-secret':
      return 'delete the Secret of the old bootstrap token';
    case 'restart-apid':
      return `restart apid on ${effect.machines.join(', ')}`;
    case 'replace-bundle':
      return 'replace secrets.yaml';
    case 'reset-authentication':
      return 'delete extension-apiserver-authentication so that the API servers recreate it';
    case 'restart-kubelet':
      return `restart the kubelet on ${effect.machine}`;
    case 'publish-root-ca-bundle':
      return 'write the Kubernetes CAs that pods need to every kube-root-ca.crt';
    case 'remove-root-ca-bundle':
      return 'restore kube-root-ca.crt and delete its admission policy';
    case 'restart-workload':
      return `restart ${effect.owner}`;
    case 'complete':
      return 'remove the rotation record and release the operation';
    case 'abandon':
      if (effect.keepsRecord) return 'release the operation; the rotation record belongs to another one';
      return effect.uncordon.length === 0
        ? 'remove the rotation record and release the operation'
        : `uncordon ${effect.uncordon.join(', ')}, remove the rotation record and release the operation`;
    default:
      return wordsForKeyEffect(effect);
  }
}

function wordsForApply(nodes: string, { stage, targets, position }: ConfigChange): string {
  if (stage === undefined && position !== undefined) return `${STEP_WORDS[position]} on ${nodes}`;
  return `update ${nodes} to the ${stage ?? 'current'} config${targets === undefined ? '' : ` for ${targets.join(', ')} only`}`;
}
