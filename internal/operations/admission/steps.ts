import {
  type CaTarget,
  isBeingAborted,
  type KeptOptions,
  operationAbandonable,
  type Remedy,
  resumeArgs,
  rotationStep,
  type TalosOperation,
  type Target,
  targetsOfOperation,
} from '../../../api/v1alpha1/index.ts';
import { replacingWords } from '../../engine/expired-cas.ts';
import { fix, run, runAbort, runRepair } from '../../rotation/remedies/remedy.ts';
import { draftOperation } from '../operations.ts';
import type { ApplyRequest } from '../recovery/draft-repair.ts';
import { specOf } from '../request.ts';
import type { Facts } from './facts.ts';
import type { AdvisedStep, Repair, Rotate } from './move.ts';

/** The options of a rotation that Ichor advises. */
export type Advised = KeptOptions & { readonly targets: readonly Target[]; readonly compromised?: boolean | undefined };

/** A repair without options. */
export const PLAIN_REPAIR: ApplyRequest = { trustRetiredCa: false, spec: {} };

/** A step that the user performs manually. */
export function byHand(description: string): AdvisedStep {
  return { advice: fix(description) };
}

/** A step that starts a rotation. */
export function toRotate({ clock }: Facts, description: string, advised: Advised): AdvisedStep {
  const { targets, compromised, to, excludeNodes = [] } = advised;
  const rotation = { ...(compromised && { compromised }), ...(to && { to }) };
  const spec = specOf({ command: 'rotate', targets, rotation, given: excludeNodes.length > 0 ? { excludeNodes } : {} });
  return {
    advice: rotationStep(description, advised),
    move: { kind: 'rotate', operation: draftOperation(spec, clock.now()) },
  };
}

/** A step that starts a repair. */
export function toRepair(description: string, request: ApplyRequest = PLAIN_REPAIR): AdvisedStep {
  const { approved = [], trustRetiredCa, spec } = request;
  const advice = runRepair(description, {
    ...(approved.length > 0 && { approveNodes: [...approved] }),
    ...(spec.excludeNodes?.length && { excludeNodes: spec.excludeNodes }),
    ...(trustRetiredCa && { trustRetiredCa }),
  });
  return { advice, move: { kind: 'repair', request } };
}

/** A step that replaces expired CAs. */
export function toReplaceExpired(description: string, targets: readonly CaTarget[]): AdvisedStep {
  return {
    advice: run(description, replacingWords(targets).split(' ')),
    move: { kind: 'replace-expired', request: PLAIN_REPAIR },
  };
}

/** A step that resumes an operation, or its abort. */
export function toFinish({ store }: Pick<Facts, 'store'>, operation: TalosOperation): AdvisedStep {
  const { metadata, spec } = operation;
  const { name } = metadata;
  if (isBeingAborted(operation)) {
    const advice: Remedy =
      store.directory === undefined
        ? { action: 'wait', description: `Wait for the controller to abort operation ${name}.` }
        : runAbort(`Continue the abort of ${name}, unless another process is running it.`, name);
    return { advice: { ...advice, operation: name }, move: { kind: 'abort', operation } };
  }
  const unpause = run('Resume the operation.', ['operation', 'resume', name], { field: 'spec.paused', value: false });
  const finish: Remedy =
    store.directory === undefined
      ? { action: 'wait', description: `Wait for the controller to finish operation ${name}.` }
      : run(`Finish operation ${name}, unless another process is running it.`, resumeArgs(spec));
  return { advice: { ...(spec.paused ? unpause : finish), operation: name }, move: { kind: 'resume', operation } };
}

/** The steps that end an operation: finish it, or abort it if that is still possible. */
export function toEnd(facts: Pick<Facts, 'store'>, operation: TalosOperation): [AdvisedStep, ...AdvisedStep[]] {
  const { name } = operation.metadata;
  const abort: AdvisedStep = {
    advice: { ...runAbort(`Abort operation ${name}.`, name), operation: name },
    move: { kind: 'abort', operation },
  };
  const canAbort = operationAbandonable(operation).abandonable && operation.metadata.deletionTimestamp === undefined;
  return [toFinish(facts, operation), ...(canAbort ? [abort] : [])];
}

/** A step that retries a refused rotation with other targets or exclusions. `option` tells the user what to change. */
export function changedRotation(
  facts: Facts,
  { operation }: Rotate,
  change: Partial<Advised>,
  option: Remedy,
): AdvisedStep {
  const { rotation, excludeNodes } = operation.spec;
  const own = { targets: targetsOfOperation(operation), compromised: rotation?.compromised, to: rotation?.to };
  const step = toRotate(facts, '', { ...own, excludeNodes, ...change });
  return { ...step, advice: { ...step.advice, description: option.description }, option };
}

/** A step that retries a refused repair with these workers excluded. */
export function repairWithout({ request }: Repair, workers: readonly string[], description: string): AdvisedStep {
  const excludeNodes = [...new Set([...(request.spec.excludeNodes ?? []), ...workers])];
  return {
    ...toRepair(description, { ...request, spec: { ...request.spec, excludeNodes } }),
    option: {
      action: 'rerun',
      description,
      args: ['--exclude-node', excludeNodes.join()],
      field: 'spec.excludeNodes',
      intent: { kind: 'exclude', excludeNodes },
    },
  };
}

/** Converts the engine's remedies to steps. A step that starts a repair or excludes a node must pass admission too. */
export function stepsOf(facts: Facts, move: Rotate | Repair, remedies: readonly Remedy[]): AdvisedStep[] {
  return remedies.map((remedy) => {
    const { description, intent } = remedy;
    if (intent?.kind === 'repair')
      return toRepair(description, { ...PLAIN_REPAIR, ...(intent.approveNodes && { approved: intent.approveNodes }) });
    if (intent?.kind !== 'exclude') return { advice: remedy };
    const names = intent.excludeNodes ?? [];
    return move.kind === 'repair'
      ? repairWithout(move, names, description)
      : changedRotation(facts, move, { excludeNodes: names }, remedy);
  });
}

/** Returns `steps`, or one manual step with `description` if the list is empty. */
export function orByHand(steps: readonly AdvisedStep[], description: string): [AdvisedStep, ...AdvisedStep[]] {
  const [first = byHand(description), ...others] = steps;
  return [first, ...others];
}
