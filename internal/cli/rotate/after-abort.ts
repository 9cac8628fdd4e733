import { type TalosOperation, targetsOfOperation } from '../../../api/v1alpha1/index.ts';
import { keptByAbort } from '../../operations/delete.ts';
import { stepsAfterAbort } from '../../rotation/owner-steps/aborted-hand-off.ts';
import { afterBundleChange } from '../../rotation/owner-steps/afterwards.ts';
import { readBundleFacts } from '../../store/owner-steps.ts';
import type { Invocation } from '../command.ts';
import type { OpenedTarget } from '../open-target.ts';
import { readerAdvice, warningsField } from '../readers.ts';
import { assessmentLines, closingAssessment } from '../status/findings.ts';
import { section } from './plan-text.ts';
import { staleCopiesFor } from './stale.ts';
import { followUpLines } from './suggest.ts';

/** Says that an abort has invalidated the credentials from the hand-off, if it has. It needs no access to the keys. */
export function credentialLines(
  invocation: Invocation,
  cluster: OpenedTarget,
  operation: TalosOperation | undefined,
): string[] {
  if (operation === undefined) return [];
  const steps = stepsAfterAbort(operation.status.stage, targetsOfOperation(operation), cluster.store.directory);
  return followUpLines(invocation, cluster, steps);
}

/**
 * The findings and next steps to print after an abort. If the abort left new join secrets in the bundle, they include
 * the same steps as after a completed rotation.
 */
export async function afterAbort(
  invocation: Invocation,
  cluster: OpenedTarget,
  operation: TalosOperation | undefined,
): Promise<{ readonly value: object; readonly lines: readonly string[] }> {
  const assessment = await closingAssessment(invocation, cluster);
  const credentials = credentialLines(invocation, cluster, operation);
  const closing = [
    ...credentials,
    ...(assessment.findings.some(({ kind }) => kind === 'Exposed') ? ['The leaked secrets still work.'] : []),
    ...assessmentLines(invocation, cluster, assessment),
  ];
  const replaced = operation === undefined ? [] : await keptByAbort(cluster.store, operation);
  if (replaced.length === 0) return { value: { ...assessment, ...warningsField(...credentials) }, lines: closing };
  const { staleCopies, lines } = await staleCopiesFor('summary', invocation, cluster);
  const { warnings, steps } = await readerAdvice(invocation, cluster, operation?.spec);
  const closingSteps = afterBundleChange(await readBundleFacts(cluster.store));
  return {
    value: { ...assessment, replaced, staleCopies, ...warningsField(...credentials, ...warnings, ...steps) },
    lines: [
      `Join secrets are never rolled back, so the bundle now has the new ${replaced.join(', ')}.`,
      ...warnings,
      ...section('Next steps:', [...steps, ...lines, ...followUpLines(invocation, cluster, closingSteps)]),
      ...closing,
    ],
  };
}
