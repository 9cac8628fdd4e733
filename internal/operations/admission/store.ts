import {
  isAtLeast,
  isRepair,
  REASONS,
  TARGETS,
  type TalosOperation,
  whyNotUnderstood,
} from '../../../api/v1alpha1/index.ts';
import { expiredCas, expiryText } from '../../engine/expired-cas.ts';
import { secretsInBundle } from '../../engine/leaks/held.ts';
import { leakedAmong } from '../../rotation/leaks.ts';
import type { MachineObservation } from '../../rotation/observation.ts';
import { blocksNothing, isLeakResponse, isUnderWay } from '../../rotation/queue.ts';
import { runAbort } from '../../rotation/remedies/remedy.ts';
import { contextOf } from '../../rotation/tracks.ts';
import { readKnowledge, recordsFor, type StoredRecord } from '../../store/knowledge.ts';
import { readLeaks } from '../../store/leaked-secrets.ts';
import { outdatedForWrite, talosconfigCause } from '../recovery/outdated-store.ts';
import { findRestorable } from '../restore/confirm.ts';
import { readOutdated } from '../status/outdated.ts';
import type { Facts } from './facts.ts';
import type { AdvisedStep, Refusal } from './move.ts';
import { byHand, toReplaceExpired, toRotate } from './steps.ts';

/** Refuses while an operation that this release does not understand is changing the cluster. */
export async function laterOperationRefusal({ store }: Facts): Promise<Refusal | undefined> {
  for (const operation of (await store.listOperations()).filter((each) => isUnderWay(each) && !blocksNothing(each))) {
    const problem = whyNotUnderstood(operation);
    if (problem === undefined) continue;
    const advice = 'Finish or abort it with the release that started it, or a later one.';
    const message = `the unfinished operation ${operation.metadata.name} ${problem}`;
    return {
      reason: 'ForeignOperation',
      message,
      first: [byHand(advice)],
      advice: (unchanged) => `${unchanged} ${advice}`,
    };
  }
  return undefined;
}

/** Refuses an action because the store may be outdated. Nothing is written from such a store. */
export async function storeNotCurrent(
  facts: Facts,
  machines: readonly MachineObservation[],
  write: Parameters<typeof outdatedForWrite>[2],
): Promise<Refusal | undefined> {
  const found = await outdatedForWrite(facts, machines, write);
  if (found === undefined) return undefined;
  const { message, advice, step } = found;
  return {
    reason: 'BundleMismatch',
    message,
    first: [byHand(advice)],
    advice: (unchanged) => `${unchanged} ${advice}`,
    cause: talosconfigCause(step),
  };
}

/**
 * Refuses to resume a rotation in a copy of the store that the cluster has moved on from, before it takes the Lease. An
 * unknown value or a lost record is left to the engine, which blocks and names it.
 */
export async function overtakenCopy(facts: Facts, operation: TalosOperation): Promise<Refusal | undefined> {
  if (isRepair(operation.spec)) return undefined;
  // The last stage saves the new keys, so only a bundle that can first be restored stops it.
  if (isAtLeast(operation.status.stage, 'Finalizing') && !(await findRestorable(facts)).source) return undefined;
  const observation = await facts.view.observe(operation).catch(() => undefined);
  const context = observation && contextOf(observation);
  if (context === undefined || context.tracks.some((track) => track.record(context).problem)) return undefined;
  const { machines } = context.observation;
  const { targets, unordered, claim } = await readOutdated(facts.store, facts.view.session, machines, {
    isAfterLeak: isLeakResponse(operation),
  });
  const isOvertaken = claim === undefined && targets.length > unordered.length;
  return isOvertaken ? storeNotCurrent(facts, machines, operation) : undefined;
}

/**
 * Refuses an action while the Kubernetes CA or the etcd CA is expired. The Kubernetes API is then down, so only the
 * replacement of that CA can finish.
 */
export async function expiredCa({ store, clock }: Facts): Promise<Refusal | undefined> {
  const state = await store.readState();
  const targets = expiredCas(state, clock.now());
  if (targets.length === 0) return undefined;
  const message = `${expiryText(state, targets)}, and every other operation needs a healthy cluster`;
  const replace = toReplaceExpired('First replace the expired CA, which is an outage.', targets);
  return { reason: 'MachineListIncomplete', message, first: [replace] };
}

/** Refuses while a rotation record without an operation exists, unless `resuming` is the operation that resumes it. */
export async function strandedRecordRefusal(facts: Facts, resuming?: TalosOperation): Promise<Refusal | undefined> {
  const { records } = await readKnowledge(facts.store);
  const own = resuming === undefined ? [] : recordsFor(resuming);
  if (records.length === 0 || records.some(({ name }) => own.includes(name))) return undefined;
  const names = records.map(({ name }) => name).sort();
  return {
    reason: 'RotationInterrupted',
    message: interruptedMessage(names),
    first: [await toResumeRecords(facts, records)],
  };
}

/** Refuses an action that needs the new secrets of the operation in progress, if this store lacks them. */
export async function missingRecordRefusal({ store }: Facts): Promise<Refusal | undefined> {
  const { underWay, missing, isLeftover } = await readKnowledge(store);
  if (underWay === undefined || missing.length === 0) return undefined;
  const { name } = underWay.metadata;
  const message = `operation ${name} is in stage ${underWay.status.stage}, but this store lacks its new secrets (${missing.join(', ')})`;
  const orRemove = store.directory ? ` If a later rotation has completed, delete operations/${name}.yaml.` : '';
  const step =
    isLeftover && store.directory !== undefined
      ? { advice: runAbort('A later rotation has replaced that operation, so remove it.', name) }
      : byHand(`Continue where the rotation was started, if that is elsewhere. ${REASONS.RecordLost}${orRemove}`);
  return { reason: 'RecordLost', message, first: [step] };
}

/** The message for rotation records that no operation is resuming. */
export function interruptedMessage(names: readonly string[]): string {
  return `a rotation is unfinished, and no operation is resuming it (${names.join(', ')}). To resume it, create an operation of the same type with the same targets`;
}

/** A step that resumes a rotation from its records. It uses `--compromised` if one of the targets has leaked. */
export async function toResumeRecords(
  facts: Facts,
  records: readonly Pick<StoredRecord, 'targets'>[],
): Promise<AdvisedStep> {
  const targets = TARGETS.filter((target) => records.some((record) => record.targets.includes(target)));
  if (targets.length === 0)
    return byHand(
      'Restore the damaged record from a backup, and resume its rotation. If a later rotation has completed, move the record away instead.',
    );
  const { store } = facts;
  const leaked = leakedAmong(await readLeaks(store), secretsInBundle((await store.readState()).bundle));
  const compromised = leaked.some(({ target }) => targets.includes(target));
  return toRotate(facts, 'Resume the rotation from its record.', { targets, compromised });
}
