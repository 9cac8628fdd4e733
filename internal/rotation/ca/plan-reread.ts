import type { TalosOperation } from '../../../api/v1alpha1/index.ts';
import type { Settings } from '../context.ts';
import { type Note, notes } from '../notes.ts';
import { whyLeft } from '../workloads/left.ts';
import { isUnaffected, type WorkloadFacts } from '../workloads/verdict.ts';
import type { CaPlan } from './plan.ts';
import { rereadMs } from './stages/root-ca-bundle.ts';

/** What the wait for pods to reread `ca.crt` adds to a plan. It overlaps Accepting and that stage's restarts. */
export function plannedReread(
  operation: TalosOperation,
  settings: Settings,
  plan: CaPlan | undefined,
  workloads: readonly WorkloadFacts[],
  restartsMs = 0,
): { readonly addedMs: number; readonly notes: Note[] } {
  const isAwaited =
    plan?.publishesRootCaBundle &&
    workloads.some((each) => !isUnaffected(each) && whyLeft(operation.spec, each) !== undefined);
  const waitMs = isAwaited ? rereadMs(operation, settings) : 0;
  const addedMs = Math.max(
    0,
    waitMs - restartsMs - (plan?.stages.find(({ name }) => name === 'Accepting')?.aboutMs ?? 0),
  );
  const text = `Issuing starts at least ${waitMs / 1_000} s after kube-root-ca.crt has both CAs, so that pods which are not restarted can reread it. client-go 1.36 does that every five minutes.`;
  return { addedMs, notes: notes('background', addedMs > 0 && text) };
}
