import type { DryRun } from '../../operations/plan/dry-run.ts';
import { kubeDryRunText } from '../../operations/plan/dry-run-kubernetes.ts';
import type { CaRotationPlan } from '../../operations/plan/plan.ts';

/** The findings of a dry run, one per line. */
export function dryRunText(plan: CaRotationPlan, { machines, kubernetes, hasStarted }: DryRun): string {
  const lines = machines.map(
    ({ machine, stage, changes: differs, warnings }) =>
      `${machine}: the ${stage} config is valid${differs ? '' : ' (nothing to change)'}${warnings.map((each) => `; warning: ${each}`).join('')}`,
  );
  // Machines stand anywhere in it, and each is checked against what it is given before it is given it.
  const begun = hasStarted ? ['the rotation has already started, so node configs were not validated'] : [];
  const { evacuationHook } = plan.request;
  const hook = evacuationHook === undefined ? [] : [`evacuation hook ${evacuationHook}: is executable (not run)`];
  const blocked = plan.blocked === undefined ? [] : [`a rotation would not start: ${plan.blocked.message}`];
  return [
    ...lines,
    ...kubernetes.map(kubeDryRunText),
    ...hook,
    ...begun,
    ...blocked,
    'dry run: nothing was changed',
  ].join('\n');
}
