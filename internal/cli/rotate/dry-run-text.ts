import type { DryRun } from '../../operations/plan/dry-run.ts';
import { kubeDryRunText } from '../../operations/plan/dry-run-kubernetes.ts';
import type { RotationPlan } from '../../operations/plan/plan.ts';

/** The findings of a dry run. The checks that passed share one line, unless `verbose`. */
export function dryRunText(
  { blocked, spec, ahead }: RotationPlan,
  { configs, kubernetes, hasStarted, blocks }: DryRun,
  verbose: boolean,
): string {
  if (blocked !== undefined) return `\nThe rotation cannot start: ${blocked.message}\n${blocked.advice}`;
  const passed = kubernetes.filter(({ found }) => found.length === 0).length;
  const result = hasStarted
    ? `${ahead ? `${ahead.metadata.name} is in progress` : 'the rotation has already started'}, so no config was validated`
    : `the nodes accept all ${configs.length} configs${kubernetes.length === 0 ? '' : `, and ${passed} of ${kubernetes.length} Kubernetes changes pass`}`;
  return [
    '',
    ...(verbose ? configs : []).map(
      ({ machine, track, step, changes }) =>
        `${machine}: the ${step} config is valid (${track}${changes ? '' : ', nothing to change'})`,
    ),
    ...new Set(configs.flatMap(({ machine, warnings }) => warnings.map((each) => `${machine}: Talos warns: ${each}`))),
    ...kubernetes.filter(({ found }) => verbose || found.length > 0).map(kubeDryRunText),
    ...(spec.evacuationHook === undefined ? [] : [`evacuation hook ${spec.evacuationHook}: is executable (not run)`]),
    `Dry run: ${result}. Nothing was changed.`,
    ...(blocks.length === 0 ? [] : ['The rotation would start, and then block:', ...blocks.map((each) => `  ${each}`)]),
  ].join('\n');
}
