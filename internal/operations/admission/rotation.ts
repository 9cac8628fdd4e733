import {
  adviceFor,
  isRepair,
  operationAbandonable,
  type Reason,
  remedyText,
  type TalosOperation,
  type Target,
  targetsOfOperation,
  tracksOf,
} from '../../../api/v1alpha1/index.ts';
import { withoutRecords } from '../../rotation/behind.ts';
import { firstOf, isKnown } from '../../rotation/context.ts';
import type { Blocker } from '../../rotation/decision.ts';
import { gatesOfStart } from '../../rotation/gates/index.ts';
import { passesByItself } from '../../rotation/hold.ts';
import { isApproved } from '../../rotation/membership/approvals.ts';
import { pendingRetirements } from '../../rotation/membership/retirements.ts';
import { someNames } from '../../rotation/names.ts';
import type { Observation } from '../../rotation/observation.ts';
import { isLeakResponse, lacksSourceCopy } from '../../rotation/queue.ts';
import { type RefusedTarget, refusedTargets, startBlocker } from '../../rotation/refused-targets.ts';
import { remediesFor } from '../../rotation/remedies/index.ts';
import { exclude } from '../../rotation/remedies/members.ts';
import { DRAFT_UID, fix } from '../../rotation/remedies/remedy.ts';
import { contextOf } from '../../rotation/tracks.ts';
import { readKnowledge, recordsFor } from '../../store/knowledge.ts';
import { openResponse, operationAhead } from '../operations.ts';
import { isUntrusted } from '../status/outdated.ts';
import { deadTokens } from './dead-tokens.ts';
import { erasedDataRefusal } from './erased-data.ts';
import type { Facts } from './facts.ts';
import { withForeignNodes } from './foreign-nodes.ts';
import { loggedSecretsRefusal } from './logged-secrets.ts';
import type { AdvisedStep, Refusal, Rotate } from './move.ts';
import { removedReaderRefusal } from './removed-readers.ts';
import { unknownSkip } from './skips.ts';
import { byHand, changedRotation, orByHand, stepsOf, toEnd, toRepair } from './steps.ts';
import { expiredCa, missingRecordRefusal, storeNotCurrent, strandedRecordRefusal } from './store.ts';
import { trackedKeysRefusal } from './tracked-keys.ts';

/**
 * Why a rotation must not start. A leak response is admitted even while another operation is in progress, and then
 * brings that operation to an end.
 */
export async function rotationRefusal(move: Rotate, facts: Facts): Promise<Refusal | undefined> {
  const { operation } = move;
  const ahead = await operationAhead(facts.store, operation);
  const early =
    (await expiredCa(facts)) ??
    (await notItsTurn(facts, operation)) ??
    (await unknownSkip(facts, operation.spec.skipWorkloads)) ??
    (await (ahead === undefined ? strandedRecordRefusal(facts, operation) : cannotEnd(facts, ahead)));
  if (early !== undefined) return early;

  const seen = move.observation ?? (await observeStart(facts, move));
  const observation = ahead === undefined ? seen : withoutRecords(seen, ahead.status.stage !== 'Pending');
  // For a repair with an incomplete Node list, leave unreadable endpoints out of the outdated-store check. They may use
  // a retired Talos CA, which the repair's status will report.
  const machines =
    isRepair(operation.spec) && observation.machinesIncomplete
      ? observation.machines.filter(isKnown)
      : observation.machines;
  const outdated = await storeNotCurrent(facts, machines, observation.operation);
  if (outdated !== undefined) return outdated;
  const exposed = await exposureRefusal(facts, move, ahead);
  if (exposed !== undefined) return exposed;

  const found = startBlocker(observation, facts.settings);
  // While another operation runs first, postpone the checks that read the rotation records or etcd.
  const gate = found ?? (ahead === undefined ? adoptionBlocker(observation) : undefined);
  const blocker = ahead === undefined && move.trial ? await move.trial(gate) : gate;
  if (blocker !== undefined) {
    // An operation that started during these checks must not refuse a leak response, which queues behind it instead.
    if (await isNewlyBehind(facts, operation, ahead))
      return rotationRefusal({ ...move, observation: undefined }, facts);
    return blockerRefusal(blocker, blocker === found, { move, facts, observation });
  }
  const logged = await loggedSecretsRefusal(facts, observation);
  if (logged !== undefined) return logged;
  const dead = await deadTokens(facts, observation);
  if (dead === undefined) return erasedDataRefusal(move, facts, observation);
  return { ...dead, first: orByHand([...(await forDrift({ move, facts, observation })), ...dead.first], '') };
}

/** `isOfStart` says that the engine's own preflight finds this blocker too. */
async function blockerRefusal(blocker: Blocker, isOfStart: boolean, refused: Refused): Promise<Refusal> {
  const { move, facts, observation } = refused;
  // The engine waits for a stored operation's preflight and then starts, so it must not get one with an open question.
  const isStored = move.operation.metadata.uid !== DRAFT_UID;
  const erased = isOfStart && isStored ? await erasedDataRefusal(move, facts, observation) : undefined;
  if (erased && pendingRetirements(move.operation).length > 0) return erased;
  const limits = isOfStart ? limitsOf(blocker, observation, facts) : [];
  const first = await waysAround(blocker, limits, refused);
  return { reason: blocker.reason, message: blocker.message, first, isPreflight: isOfStart && !erased, limits };
}

/**
 * Refuses a new rotation whose secrets would reach git or, after a leak, a removed SOPS recipient. One that resumes a
 * rotation record is never refused, because the nodes may use its secrets.
 */
async function exposureRefusal(
  facts: Facts,
  { operation, source }: Rotate,
  ahead: TalosOperation | undefined,
): Promise<Refusal | undefined> {
  if (operation.metadata.uid !== DRAFT_UID) return undefined;
  const refusal =
    (await trackedKeysRefusal(facts, operation, source)) ??
    (isLeakResponse(operation) ? await removedReaderRefusal(facts) : undefined);
  if (refusal === undefined || ahead !== undefined) return refusal;
  const { records } = await readKnowledge(facts.store);
  return records.some(({ name }) => recordsFor(operation).includes(name)) ? undefined : refusal;
}

async function isNewlyBehind(
  { store }: Facts,
  operation: TalosOperation,
  ahead: TalosOperation | undefined,
): Promise<boolean> {
  return isLeakResponse(operation) && ahead === undefined && (await operationAhead(store, operation)) !== undefined;
}

/** Refuses to wait for an operation that this store can neither abort nor finish. */
async function cannotEnd(facts: Facts, ahead: TalosOperation): Promise<Refusal | undefined> {
  return operationAbandonable(ahead).abandonable ? undefined : missingRecordRefusal(facts);
}

/**
 * Refuses an operation while another is in progress. The exception is a leak response, unless an unfinished leak
 * response already exists.
 */
export async function notItsTurn(facts: Pick<Facts, 'store'>, operation: TalosOperation): Promise<Refusal | undefined> {
  const ahead = await operationAhead(facts.store, operation);
  if (ahead === undefined) return undefined;
  if (!isLeakResponse(operation)) {
    const message = `operation ${ahead.metadata.name} is already in progress`;
    return { reason: 'ForeignOperation', message, first: toEnd(facts, ahead), advice: 'Finish or abort it first.' };
  }
  // Refuse a second leak response only if it is not stored yet. The controller queues those that already exist.
  const response = operation.metadata.uid === DRAFT_UID ? await openResponse(facts.store) : undefined;
  if (response === undefined) return undefined;
  const message = `operation ${response.metadata.name} is already responding to a leak`;
  return { reason: 'ForeignOperation', message, first: [byHand(secondLeakAdvice(response))] };
}

/** Advice for a second leak during a leak response. Ichor cannot distinguish it from a retry, so the user must act. */
export function secondLeakAdvice(response: TalosOperation): string {
  const end = operationAbandonable(response).abandonable ? 'abort it' : 'let it finish';
  const source = response.spec.rotation?.to ? ', to another bundle' : '';
  return `If the secrets have leaked again since ${response.metadata.name} started, its new ones have leaked too. In that case ${end}, and then rotate all secrets after a leak again${source}.`;
}

/**
 * Observes the cluster for the preflight. It observes again after a blocker that may be transient, so that one slow
 * response does not cause a refusal.
 */
export async function observeStart(
  { view, settings }: Facts,
  { operation, source }: Pick<Rotate, 'operation' | 'source'>,
): Promise<Observation> {
  const { spec, metadata } = operation;
  // Observe without the `--to` bundle if it has not been loaded. That happens when the cluster status checks a rotation
  // that it only recommends, or one that the controller refused.
  const isUncopied = metadata.uid === DRAFT_UID || lacksSourceCopy(operation);
  const lacksSource = spec.rotation?.to !== undefined && source === undefined && isUncopied;
  const observed = lacksSource
    ? { ...operation, spec: { ...spec, rotation: { ...spec.rotation, to: undefined } } }
    : operation;
  const first = await view.observe(observed, source);
  const blocker = startBlocker(first, settings);
  return blocker !== undefined && passesByItself(blocker) ? view.observe(observed, source) : first;
}

/**
 * The first failing gate for a new CA rotation that would resume a leftover rotation record. The engine would wait for
 * that gate to pass, but an operation that is not stored yet is refused instead.
 */
function adoptionBlocker(observation: Observation): Blocker | undefined {
  const context = contextOf(observation);
  const isDraft = observation.operation.metadata.uid === DRAFT_UID;
  return isDraft && tracksOf(observation.operation.spec).includes('ca')
    ? firstOf(gatesOfStart(context), context)
    : undefined;
}

/** The reasons for which Ichor does not suggest leaving out the blocked targets, because the user can fix the cause. */
const NO_LIMITS: readonly Reason[] = [
  'BundleMismatch',
  'InvalidExclusion',
  'MachineUnknown',
  'NodeNotApproved',
  'SourceRefused',
];

function limitsOf(blocker: Blocker, observation: Observation, { settings }: Facts): RefusedTarget[] {
  if (NO_LIMITS.includes(blocker.reason)) return [];
  const refused = refusedTargets(observation, settings);
  return refused.length < targetsOfOperation(observation.operation).length ? refused : [];
}

/** The blocker reasons that may be caused by drift, that is, by a node with old secrets. */
const MAY_BE_DRIFT: readonly Reason[] = [
  'ApiServerNotReady',
  'BundleMismatch',
  'EtcdNotWhole',
  'ForeignConfiguration',
  'KeyConflict',
  'MachineListIncomplete',
  'MachineUntrusted',
  'NodeNotApproved',
  'NodeNotReady',
];

interface Refused {
  readonly move: Rotate;
  readonly facts: Facts;
  readonly observation: Observation;
}

async function waysAround(
  blocker: Blocker,
  limits: readonly RefusedTarget[],
  refused: Refused,
): Promise<Refusal['first']> {
  const { move, facts, observation } = refused;
  const all = [blocker, ...limits].flatMap((each) => remediesFor(each, observation));
  const remedies = [...new Map(all.map((each) => [remedyText(each), each])).values()];
  const steps = [
    ...(MAY_BE_DRIFT.includes(blocker.reason) ? await forDrift(refused) : []),
    ...(await withForeignNodes(blocker, observation, facts, [
      ...(limits.length > 0 ? [withoutTargets(limits, refused)] : []),
      ...stepsOf(facts, move, remedies),
    ])),
  ];
  return orByHand(steps, adviceFor(blocker.reason));
}

/** Advice for drift: repair first, or else rotate without the workers that cannot be repaired beforehand. */
async function forDrift({ move, facts, observation }: Refused): Promise<AdvisedStep[]> {
  if (observation.isBehind) return [];
  // The rotation is still refused if reading the drift fails.
  const { drift = [], rebootRequired = [] } = (await facts.drift().catch(() => undefined)) ?? {};
  const repair = drift.length + rebootRequired.length > 0 ? [toRepair('Bring the nodes back to the bundle.')] : [];
  const context = contextOf(observation);
  const names = context.observation.machines
    .filter(({ role }) => role === 'worker')
    .filter(
      (node) => isUntrusted(node) || !isApproved(observation, node) || drift.some((each) => each.machine === node.name),
    )
    .map(({ name }) => name);
  if (names.length === 0) return repair;
  const option = exclude(
    context,
    names,
    `Continue without ${someNames(names)}. A node that misses the rotation may need a reset to rejoin.`,
  );
  const excludeNodes = [...(move.operation.spec.excludeNodes ?? []), ...names];
  return [...repair, changedRotation(facts, move, { excludeNodes }, option)];
}

/** The status shows this step alone, because it can run now. Its text there begins with the best cure for each limit. */
function withoutTargets(limits: readonly RefusedTarget[], { move, facts, observation }: Refused): AdvisedStep {
  const targets = possibleTargets(observation.operation, limits);
  const cost = costOfOmitting(move.operation, limits);
  const option = fix([`Otherwise, rotate only the other secrets: ${targets.join(', ')}.`, ...cost].join(' '));
  const step = changedRotation(facts, move, { targets }, option);
  const cures = new Set(limits.map((each) => remediesFor(each, observation)[0].description));
  const sentences = [
    `This cluster cannot rotate ${limitsText(limits)}.`,
    ...cures,
    'Otherwise, rotate only the other secrets.',
    ...cost,
  ];
  return { ...step, advice: { ...step.advice, description: sentences.join(' ') }, omitsTargets: true };
}

/** After a leak, what leaving out these targets costs. A slow cure, such as an upgrade, must not delay the others. */
export function costOfOmitting(operation: TalosOperation, limits: readonly RefusedTarget[]): string[] {
  const targets = limits.map(({ target }) => target).join(', ');
  const order = 'If the fix takes time, rotate the other secrets now, and the rest after the fix.';
  return isLeakResponse(operation) ? [`A secret that you leave out stays leaked: ${targets}. ${order}`] : [];
}

/** The targets of an operation that this cluster is able to rotate. */
export function possibleTargets(operation: TalosOperation, limits: readonly RefusedTarget[]): Target[] {
  return targetsOfOperation(operation).filter((target) => !limits.some((each) => each.target === target));
}

/** Lists each cause once, after the targets that it blocks. */
export function limitsText(limits: readonly RefusedTarget[]): string {
  return [...Map.groupBy(limits, ({ message }) => message)]
    .map(([message, group]) => `${group.map(({ target }) => target).join(', ')}: ${message}`)
    .join('; ');
}
