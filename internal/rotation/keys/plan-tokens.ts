import { restartPolicyOf } from '../../../api/v1alpha1/index.ts';
import { type Note, notes } from '../notes.ts';
import type { StaleWorkload } from '../workloads/model.ts';
import { isSkippedBy, workloadNames } from '../workloads/names.ts';
import { verdictOf } from '../workloads/verdict.ts';
import { awaitedHolders } from './broken-workloads.ts';
import type { KeyContext } from './context.ts';
import { changesSigner } from './targets.ts';
import { tokenWaitMs } from './tokens.ts';

/** How long the old service-account key may stay, and for which workloads. `surveyed` has the facts about them. */
export function plannedTokenWait(
  context: KeyContext,
  surveyed: readonly StaleWorkload[] = [],
): { readonly ms: number; readonly notes: Note[] } {
  const { observation, spec, targets, shared } = context;
  const { operation, tokens } = observation;
  const isNeeded = restartPolicyOf(operation.spec) === 'Needed';
  const facts = new Map(surveyed.map((each) => [each.owner, each]));
  const holders = tokens?.known && spec.oldTokens !== 'Invalidate' ? awaitedHolders(context, tokens.value.holders) : [];
  const staying = holders.filter((holder) => {
    const workload = { ...holder, ...facts.get(holder.owner) };
    const { verdict } = verdictOf(operation.spec, workload);
    if (isNeeded && isSkippedBy(operation.spec.skipWorkloads, holder.owner)) return false;
    return verdict === 'yours' || (verdict === 'restart' && workload.heldBy !== undefined);
  });
  const overlapMs = changesSigner(targets) ? (spec.tokenOverlapSeconds ?? 0) * 1_000 : 0;
  const names = workloadNames(staying.map(({ owner }) => owner));
  return {
    ms: overlapMs + Math.max(overlapMs, tokenWaitMs(staying, shared.settings)),
    notes: notes(
      'check',
      isNeeded &&
        staying.length > 0 &&
        `The rotation waits for these workloads to reread their tokens, unless you restart them after Issuing: ${names}.`,
    ),
  };
}
