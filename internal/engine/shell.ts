import type { OperationStage, TalosOperation } from '../../api/v1alpha1/index.ts';
import type { Settings } from '../rotation/context.ts';
import type { Decision, StatusPatch } from '../rotation/decision.ts';
import type { Observation } from '../rotation/observation.ts';
import type { Render } from './act/actor.ts';
import type { newCa } from './act/store.ts';
import type { ClientWatch } from './clients/watch.ts';
import type { Failures } from './failures.ts';
import type { Identities } from './identities.ts';
import type { Memory } from './observe/observe.ts';
import { clockJump } from './operation-time.ts';
import type { Ports } from './ports.ts';
import { changeOf, isNews, statusOf } from './report/report.ts';
import type { Session } from './session.ts';
import type { Waiting } from './waiting.ts';

/** The result of one reconcile. */
export interface Reconciled {
  readonly decision: Decision;
  /** The cluster state that this reconcile used. During a wait it may be 5 s old, or 90 s if waiting for a person. */
  readonly observation: Observation;
  /** The operation as it is now stored. */
  readonly operation: TalosOperation;
  /** How soon to reconcile again; `undefined` if the operation has ended. */
  readonly recheckAfterMs: number | undefined;
  /** The error of the effect, if it failed. */
  readonly failure?: string;
}

/** What an engine keeps between reconciles. */
export interface Shell {
  readonly ports: Ports;
  readonly session: Session;
  readonly identities: Identities;
  readonly memory: Memory;
  readonly settings: Settings;
  readonly newCa: typeof newCa;
  readonly render: Render;
  readonly mayRestart: true;
  readonly failures: Failures;
  readonly clients: ClientWatch;
  waiting: Waiting | undefined;
  /** When the last action ended, by the monotonic clock. */
  actedAt: number;
}

interface Written {
  readonly decision: Decision;
  readonly patch: StatusPatch | undefined;
  readonly stage?: OperationStage | undefined;
}

/** Writes the operation's status to reflect what the engine decided to do, unless nothing has changed. */
export async function write(
  shell: Shell,
  observation: Observation,
  operation: TalosOperation,
  what: Written,
): Promise<TalosOperation> {
  const jump = clockJump(operation, shell.ports.clock.now() - shell.memory.time.now(operation));
  const status = statusOf({ operation, observation, ...what, patch: jump ? { ...what.patch, ...jump } : what.patch });
  const change = changeOf(operation, what.decision, status);
  const isMore = change.dropHandoff === true || change.finalizers !== undefined;
  if (!isMore && !isNews(operation.status, status)) return operation;
  return shell.ports.store.updateOperation(operation, change);
}
