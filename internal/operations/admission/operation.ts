import {
  intentOf,
  isAtLeast,
  isRepair,
  operationAbandonable,
  REASONS,
  resumeArgs,
  TARGETS,
  type TalosOperation,
  targetsOfOperation,
  tracksOf,
} from '../../../api/v1alpha1/index.ts';
import { isKubeError } from '../../../pkg/kube/index.ts';
import { routeRequest } from '../../rotation/keys/route.ts';
import { confirmedBy } from '../../rotation/membership/approvals.ts';
import { invalidExclusion } from '../../rotation/membership/exclusions.ts';
import { blocksNothing, isLeakResponse } from '../../rotation/queue.ts';
import { abortability } from '../abortability.ts';
import { isUnderWay, resumeCommand } from '../operations.ts';
import { hurryingResponse } from '../recovery/hurry.ts';
import { leftoverIn } from '../recovery/leftovers.ts';
import { type RotationRequest, specOf } from '../request.ts';
import { resumedKeys } from '../resume.ts';
import type { Facts } from './facts.ts';
import type { Abort, Refusal, Resume } from './move.ts';
import { exclusionRefusal, leakConflict, unknownNode, wrongExclusionIn } from './options.ts';
import { rotationRefusal } from './rotation.ts';
import { unknownSkip } from './skips.ts';
import { byHand, toEnd, toFinish } from './steps.ts';
import { expiredCa, missingRecordRefusal, overtakenCopy } from './store.ts';

/** Why an operation must not continue, or must not take these changes. */
export async function resumeRefusal(move: Resume, facts: Facts): Promise<Refusal | undefined> {
  const { operation, request, change = request?.given } = move;
  const { metadata, status } = operation;
  if (!isUnderWay(operation)) {
    const message = `the operation ${metadata.name} has finished (${status.phase}); there is nothing to ${change?.paused ? 'pause' : 'continue'}`;
    return { reason: 'Completed', message, first: [byHand('To rotate again, start another operation.')], advice: '' };
  }
  const refusal =
    (request && otherRequest(facts, operation, request)) ??
    (isLeakResponse(operation) ? leakConflict(change, request?.keys) : undefined) ??
    (request && (stillPaused(facts, operation) ?? lateKeyChange(operation, request))) ??
    (await wrongExclusion(facts, move, change?.excludeNodes)) ??
    (await unknownSkip(facts, change?.skipWorkloads, operation)) ??
    (request?.approveNodes && isLeakResponse(operation)
      ? unknownNode(request.approveNodes, await facts.view.machines())
      : undefined);
  if (refusal !== undefined) return refusal;
  if (change?.paused) return overriddenPause(facts, operation);
  // Skip the remaining checks for a TalosCluster: the controller makes them, and the user may not have access to the
  // keys. A request that only changes the spec skips them too.
  if (facts.store.directory === undefined || move.change !== undefined) return undefined;
  const lost = metadata.deletionTimestamp === undefined ? await missingRecordRefusal(facts) : undefined;
  if (lost !== undefined) return lost;
  if (!blocksNothing(operation) || isRepair(operation.spec))
    return (await expiredCa(facts)) ?? overtakenCopy(facts, operation);
  // The operation has not started yet, so check it like a new one. Preflight failures are left for the engine to
  // report.
  const start = await rotationRefusal(
    { kind: 'rotate', operation: { ...operation, spec: { ...operation.spec, ...change } } },
    facts,
  );
  return start?.isPreflight ? undefined : start;
}

/** `rotate` resumes any rotation. `rotate-ca` and `rotate-key` resume only a rotation of their own kind of secret. */
export function isResumedBy(operation: TalosOperation, request: RotationRequest): boolean {
  const { spec } = operation;
  const fits =
    request.command === 'rotate' ? !isRepair(spec) : tracksOf(spec).join() === tracksOf(specOf(request)).join();
  return fits && (request.targets?.join(', ') ?? secretsOf(operation)) === secretsOf(operation);
}

function secretsOf(operation: TalosOperation): string {
  return TARGETS.filter((target) => targetsOfOperation(operation).includes(target)).join(', ');
}

function otherRequest(facts: Facts, operation: TalosOperation, request: RotationRequest): Refusal | undefined {
  if (isResumedBy(operation, request)) return undefined;
  const { metadata, spec } = operation;
  const active = secretsOf(operation);
  const asked = request.targets?.join(', ') ?? active;
  const doing = isRepair(spec) ? 'repairing drift' : `rotating ${active}`;
  const orAbort = operationAbandonable(operation).abandonable
    ? `, or abort it: ${facts.commandText(['operation', 'abort', metadata.name])}`
    : '';
  return {
    reason: 'ForeignOperation',
    message: `the operation ${metadata.name} is already ${doing}${asked === active ? '' : `, but you requested ${asked}`}`,
    first: toEnd(facts, operation),
    advice: `Finish it first: run ${resumeCommand(operation, facts.commandText)} without choosing secrets${orAbort}`,
  };
}

function stillPaused(facts: Facts, operation: TalosOperation): Refusal | undefined {
  const { metadata, spec, status } = operation;
  if (!spec.paused) return undefined;
  return {
    reason: 'PausedByUser',
    message: `the operation ${metadata.name} is paused in stage ${status.stage}`,
    first: [toFinish(facts, operation)],
    advice: `Resume it with: ${facts.commandText(['operation', 'resume', metadata.name])}`,
  };
}

function lateKeyChange(
  { metadata, spec, status }: TalosOperation,
  { keys = {} }: RotationRequest,
): Refusal | undefined {
  if (!tracksOf(spec).includes('keys') || !isAtLeast(status.stage, 'Issuing')) return undefined;
  if (routeRequest(resumedKeys(spec, keys)) === routeRequest(spec.keyRotation ?? {})) return undefined;
  return {
    reason: 'PastPointOfNoReturn',
    message: `operation ${metadata.name} already uses its new key, so the provider, name and resources can no longer change`,
    first: [byHand('Resume it without those options, then start another rotation.')],
  };
}

/**
 * Refuses an invalid `--exclude-node`. Only newly added names are checked, because a Node that was excluded earlier may
 * have been deleted since.
 */
async function wrongExclusion(
  { view }: Facts,
  { operation, knownNodes }: Resume,
  given: readonly string[] = [],
): Promise<Refusal | undefined> {
  const names = given.filter((name) => !operation.spec.excludeNodes?.includes(name));
  if (names.length === 0) return undefined;
  const observation = await view.observe(operation).catch(() => undefined);
  if (observation?.machines.length) return wrongExclusionIn(observation, names);
  // The nodes cannot be listed, or the user has no access to the keys. Fall back to the node names that the operation
  // and the controller have recorded.
  const machines = (await knownNodes?.().catch(() => [])) ?? [];
  const known = [...machines, ...(confirmedBy(operation) ?? [])];
  const offered = (operation.status.remedies ?? [])
    .map(intentOf)
    .flatMap((intent) => (intent?.kind === 'exclude' ? (intent.excludeNodes ?? []) : []));
  const unchecked = names.filter((name) => !offered.includes(name));
  return exclusionRefusal(invalidExclusion(operation, unchecked, known, known.length > 0));
}

/** Refuses to pause an operation that a leak response is waiting for, because the response would override the pause. */
async function overriddenPause(facts: Facts, operation: TalosOperation): Promise<Refusal | undefined> {
  const name = (await hurryingResponse(facts.store, operation))?.metadata.name;
  if (name === undefined) return undefined;
  return {
    reason: 'ForeignOperation',
    message: `the leak response ${name} is ending operation ${operation.metadata.name}, and overrides its pause`,
    first: [
      { advice: { action: 'run', description: 'Pause the response first.', args: ['operation', 'pause', name] } },
    ],
  };
}

/**
 * Refuses an abort past the point of no return. The nodes are read only for a cluster directory: the controller reads
 * them itself, and its users may lack the permission.
 */
export async function abortRefusal({ operation }: Abort, facts: Facts): Promise<Refusal | undefined> {
  const { metadata, spec, status } = operation;
  if (!isUnderWay(operation) || status.stage === 'Done') return undefined;
  if ((await leftoverIn(facts.store))?.metadata.uid === metadata.uid) return undefined;
  const { abandonable, why, stage } = await abortability(operation, facts.store.directory ? facts.view : undefined);
  if (abandonable) return stage === 'Pending' || isRepair(spec) ? undefined : rollbackRefusal(facts);
  const refusal = { reason: 'PastPointOfNoReturn', first: [toFinish(facts, operation)] } as const;
  if (stage !== status.stage) {
    return {
      ...refusal,
      message: `${metadata.name} is stored in stage ${status.stage}, but the nodes have reached ${stage}, past the point of no return: ${why}`,
      advice: (unchanged) =>
        `This copy of the directory is out of date. Use the current one, or bring this one up to date with: ${facts.commandText(resumeArgs(spec))}\n${unchanged}`,
    };
  }
  const message = `${metadata.name} is in stage ${stage}, past its point of no return: ${why}`;
  return status.reason === 'RecordLost'
    ? { ...refusal, message, first: [byHand(REASONS.RecordLost)] }
    : { ...refusal, message, advice: 'Finish the rotation. You can delete the operation after it completes.' };
}

/**
 * Refuses a rollback while a CA is expired, because it needs the Kubernetes API. A user whose role may abort, but may
 * not read the bundle Secret, is not checked.
 */
function rollbackRefusal(facts: Facts): Promise<Refusal | undefined> {
  return expiredCa(facts).catch((error: unknown) =>
    isKubeError(error, 'forbidden') ? undefined : Promise.reject(error),
  );
}
