import {
  adviceFor,
  adviceText,
  CLAUSES,
  type NextStep,
  type Remedies,
  type Remedy,
  remedyText,
} from '../../../api/v1alpha1/index.ts';
import { isLeakResponse } from '../../rotation/queue.ts';
import { fix, orElse } from '../../rotation/remedies/remedy.ts';
import { OperationError } from '../error.ts';
import { draftRepair, repairToResume } from '../recovery/draft-repair.ts';
import { admit } from './admit.ts';
import { type Asking, type Facts, factsOf } from './facts.ts';
import type { AdvisedStep, Move, Refusal } from './move.ts';

/** Advice that can be followed now: an action that passes admission, or a manual step. */
export interface Followable {
  readonly advice: NextStep;
  readonly isMove: boolean;
}

/**
 * Finds advice that the user can follow now: the given step if it passes admission, or else, recursively, a step that
 * its refusal recommends. Returns nothing if all lead back to an action in `waiting`, or to an empty repair.
 */
export async function followable(
  { advice, move }: AdvisedStep,
  facts: Facts,
  waiting: readonly Move['kind'][] = [],
): Promise<Followable | undefined> {
  if (move === undefined) return { advice, isMove: false };
  const refusal = await admit(move.kind === 'rotate' ? { ...move, isAdvice: true } : move, facts);
  if (refusal === undefined) return (await isIdle(move, facts)) ? undefined : { advice, isMove: true };
  const trail = [...waiting, move.kind];
  for (const step of refusal.first) {
    if (step.move === undefined) return { advice: personsStep(move, refusal, step), isMove: false };
    const isVariant = step.option !== undefined;
    if (isVariant ? isSame(step.advice, advice) : leadsBack(step.move, trail)) continue;
    const description = `${advice.description} ${step.advice.description}`;
    const found = await followable(
      isVariant ? { ...step, advice: { ...step.advice, description } } : step,
      facts,
      trail,
    );
    // Return the first usable advice. Give up if a repair with the suggested option, such as an exclusion, yields none.
    if (found !== undefined || (isVariant && move.kind === 'repair')) return found;
  }
  return undefined;
}

/**
 * Detects circular advice: whether this kind of action is already in `trail`, the chain of refused actions. The last
 * entry does not count, so a refused rotation may recommend another rotation.
 */
function leadsBack({ kind }: Move, trail: readonly Move['kind'][]): boolean {
  return trail.slice(0, -1).includes(kind);
}

function isSame(a: Remedy, b: Remedy): boolean {
  return a.args !== undefined && a.args.join(' ') === b.args?.join(' ');
}

async function isIdle(move: Move, facts: Facts): Promise<boolean> {
  if (move.kind !== 'repair') return false;
  return draftRepair(await facts.drift(), move.request, await repairToResume(facts)).next === undefined;
}

/**
 * Converts a refusal to a manual step. The user has not seen the refusal, so the step includes its cause and the
 * options for any node that it names.
 */
function personsStep({ kind }: Move, { message, first }: Refusal, step: AdvisedStep): NextStep {
  const { node, description } = step.advice;
  const cannot = kind === 'repair' ? 'repair this' : 'rotate the secrets';
  if (node === undefined) {
    const cause = `Ichor cannot ${cannot}, because ${message.replace(/\.?$/, '.')}`;
    return { ...step.advice, description: `${cause} ${description}`.trim() };
  }
  const choices = first.slice(first.indexOf(step) + 1).flatMap(({ advice, option }) => {
    if (option?.args !== undefined)
      return `${option.description} ${CLAUSES.option.cli} ${option.args.slice(-2).join(' ')}.`;
    return advice.action === 'remove' ? advice.description : [];
  });
  return {
    ...step.advice,
    description: [`Ichor cannot ${cannot} without ${node}.`, description, ...choices].join(' '),
  };
}

/** The next steps to recommend after a refusal. Every other command that they suggest passes admission. */
export async function waysOut({ kind }: Move, refusal: Refusal, facts: Facts): Promise<Remedies> {
  const found: Remedy[] = [];
  const rank = ({ omitsTargets, advice }: AdvisedStep): number =>
    advice.intent?.kind === 'abort' ? 2 : Number(omitsTargets === true);
  const steps = refusal.limits?.length ? refusal.first.toSorted((a, b) => rank(a) - rank(b)) : refusal.first;
  for (const step of steps) {
    // Skip a step whose check throws, so that an unreadable node does not replace the refusal with another error.
    const advice = step.option ?? (await followable(step, facts, [kind]).catch(() => undefined))?.advice;
    if (advice === undefined || found.some((each) => isSame(each, advice) || remedyText(each) === remedyText(advice)))
      continue;
    const { rotation: _rotation, excludeNodes: _excluded, operation: _operation, ...remedy }: NextStep = advice;
    found.push(remedy);
  }
  return orElse(found, fix(adviceFor(refusal.reason)));
}

/** Says what a refused action has left alone. A leak is recorded even if its response is refused, which is a change. */
export function unchangedBy(move: Move): string {
  const isLeak =
    (move.kind === 'rotate' && isLeakResponse(move.operation)) ||
    (move.kind === 'resume' && move.request?.rotation?.compromised === true);
  return isLeak ? 'No secret was replaced.' : 'Nothing was changed.';
}

/** The text that a refusal has in place of its list of next steps, if any. */
export function ownAdvice(move: Move, { advice }: Refusal): string | undefined {
  return typeof advice === 'function' ? advice(unchangedBy(move)) : advice;
}

/** Converts a refusal to the error that a command throws, including the recommended next steps. */
export async function refusalError(move: Move, refusal: Refusal, facts: Facts): Promise<OperationError> {
  const { reason, message } = refusal;
  const listed = async (): Promise<string> =>
    `${adviceText({ reason, remedies: await waysOut(move, refusal, facts) }, facts.commandText)}\n${unchangedBy(move)}`;
  const advice = (ownAdvice(move, refusal) ?? (await listed())).trim();
  return new OperationError(
    reason === 'InvalidSpec' ? 'usage' : 'refused',
    message,
    advice || undefined,
    refusal.cause,
  );
}

/** Throws unless the action passes admission. The error is `usage` for an invalid option, and `refused` otherwise. */
export async function checkAdmitted(move: Move, cluster: Asking): Promise<void> {
  const facts = factsOf(cluster);
  const refusal = await admit(move, facts);
  if (refusal !== undefined) throw await refusalError(move, refusal, facts);
}
