import { possibleTargets } from '../../operations/admission/rotation.ts';
import type { DryRun } from '../../operations/plan/dry-run.ts';
import type { RotationPlan } from '../../operations/plan/plan.ts';
import type { RotateCommand } from '../../operations/request.ts';
import { noteText } from '../../rotation/notes.ts';
import { fix } from '../../rotation/remedies/remedy.ts';
import { judged } from '../../rotation/workloads/plan.ts';

const BLOCK_ADVICE = 'Fix each cause or skip its workload, and repeat the dry run.';

/** The plan as JSON. Each rotate command keeps its own released format. `warnings` has the text of every note. */
export function planJson(command: RotateCommand, { value, podsToRestart, spec, workloads }: RotationPlan): object {
  const { lastBackupAt } = value;
  const notes = value.notes.map(({ brief: _brief, blocks: _blocks, ...released }) => released);
  const ca = value.ca && { ...value.ca, podsToRestart };
  const keys = value.keys && { ...value.keys, notes: undefined, warnings: notes.map(noteText) };
  const released = { rotate: { ...value, ca, keys }, 'rotate-ca': ca, 'rotate-key': keys }[command];
  return { ...released, warnings: notes.map(noteText), notes, lastBackupAt, workloads: judged(spec, workloads) };
}

/** Why a rotation cannot start, or would block, as JSON. The released format lists the possible targets for an invalid exclusion too. */
export function blockedJson(
  { blocked, observation, value: { refused } }: RotationPlan,
  { blocks }: DryRun,
): object | null {
  if (blocked === undefined)
    return blocks.length === 0
      ? null
      : { message: blocks.join('\n'), advice: BLOCK_ADVICE, remedies: [fix(BLOCK_ADVICE)] };
  const isExclusion = refused.some(
    ({ reason, message }) => reason === 'InvalidExclusion' && message === blocked.message,
  );
  const possible = isExclusion ? possibleTargets(observation.operation, refused) : [];
  const { cause: _cause, ...shown } = blocked;
  return possible.length > 0 ? { ...shown, possible } : shown;
}

/** The result of a dry run as JSON. Each rotate command keeps its own released format. */
export function dryRunJson(command: RotateCommand, { value, spec }: RotationPlan, found: DryRun): object {
  const { hasStarted } = found;
  const kubernetes = found.kubernetes.map(({ blocks: _blocks, ...released }) => released);
  const { ca = [], keys = [], join = [] } = Object.groupBy(found.configs, ({ track }) => track);
  const machines = ca.map(({ step, ...result }) => ({ ...result, stage: step }));
  if (command === 'rotate-ca') return { dryRun: machines, kubernetes, evacuationHook: spec.evacuationHook ?? null };
  if (command === 'rotate-key') return { dryRun: keys, kubernetes };
  const restarts = value.targets.includes('kubernetes')
    ? []
    : kubernetes.filter(({ change }) => change === 'restart-workload');
  const others = kubernetes.filter((each) => !restarts.includes(each));
  return { dryRun: { ca: value.ca && { machines, kubernetes: others, hasStarted }, keys, restarts, join } };
}
