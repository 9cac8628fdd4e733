import type { TalosOperation } from '../../../api/v1alpha1/index.ts';
import { keptByAbort } from '../../operations/delete.ts';
import { afterBundleChange } from '../../operations/next-steps.ts';
import type { Invocation } from '../command.ts';
import { commandFor, type Target } from '../open-target.ts';
import { section } from './plan-text.ts';
import { staleCopiesFor } from './stale.ts';
import { stepLines } from './summary.ts';

/** What is left to do after an abort. If it changed the bundle, that is the same as after a completed rotation. */
export async function afterAbort(
  invocation: Invocation,
  cluster: Target,
  operation: TalosOperation | undefined,
): Promise<{ readonly value: object; readonly lines: readonly string[] }> {
  const repair = commandFor(invocation, cluster, 'config apply');
  const etcd = operation?.status.caRotation.targets.includes('etcd')
    ? [`etcd may trust the new CA until it restarts. To finish, run: ${repair}`]
    : [];
  const replaced = operation === undefined ? [] : await keptByAbort(cluster.store, operation);
  if (replaced.length === 0) return { value: {}, lines: etcd };
  const { staleCopies, lines } = await staleCopiesFor('summary', invocation, cluster);
  return {
    value: { replaced, staleCopies },
    lines: [
      ...etcd,
      `Join secrets are never rolled back, so the bundle now has the new ${replaced.join(', ')}.`,
      ...section('Next steps:', stepLines(invocation, cluster, afterBundleChange())),
      ...lines,
    ],
  };
}
