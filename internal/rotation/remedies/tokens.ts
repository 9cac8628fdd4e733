import type { Remedies } from '../../../api/v1alpha1/index.ts';
import type { Context } from '../context.ts';
import { skipping } from '../drain/workloads.ts';
import type { StaleWorkload } from '../workloads/model.ts';
import { workloadNames } from '../workloads/names.ts';
import { fix, rotateWith } from './remedy.ts';
import { ownSteps } from './workloads.ts';

/** The ways past tokens of the old service-account key, in Secrets or in these workloads. */
export function forOldTokens(context: Context, workloads: readonly StaleWorkload[] = []): Remedies {
  const invalidate = rotateWith(context, 'Remove the old key anyway. Clients with old tokens will lose access.', {
    flags: ['--old-tokens', 'invalidate'],
    field: 'spec.keyRotation.oldTokens',
    value: 'Invalidate',
  });
  if (workloads.length === 0) return [fix('Recreate the token Secrets that the message names.'), invalidate];
  const names = workloadNames(workloads.map(({ owner }) => owner));
  return [
    fix(
      ['Restart the workloads that the message names.', ...ownSteps(workloads.filter(({ dataPods }) => dataPods))].join(
        ' ',
      ),
    ),
    skipping(
      context,
      `Continue without ${names}. A client with an old token loses access until it restarts.`,
      workloads,
    ),
    invalidate,
  ];
}
