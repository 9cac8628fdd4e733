import { restartPolicyOf } from '../../../api/v1alpha1/index.ts';
import { blocking, type Draft, type Note, notes } from '../notes.ts';
import { whyLeft } from '../workloads/left.ts';
import type { StaleWorkload } from '../workloads/model.ts';
import { isSkippedBy, workloadNames } from '../workloads/names.ts';
import { isCsiPlugin } from '../workloads/steps.ts';
import { mayBeAwaited } from '../workloads/verdict.ts';
import { awaitedHolders } from './broken-workloads.ts';
import type { KeyContext } from './context.ts';
import type { TokenHolder } from './observation.ts';
import { changesSigner } from './targets.ts';
import { tokenWaitMs, watchesStaleUse } from './tokens.ts';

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
  const staying = holders
    .map((holder) => ({ ...holder, ...facts.get(holder.owner) }))
    .filter((each) => {
      const rereads = isCsiPlugin(each.procedure) && !each.oldTokenUse?.isKept;
      if (isNeeded && (rereads || isSkippedBy(operation.spec.skipWorkloads, each.owner))) return false;
      return mayBeAwaited(operation.spec, each) && whyLeft(operation.spec, each) !== undefined;
    });
  const overlapMs = changesSigner(targets) ? (spec.tokenOverlapSeconds ?? 0) * 1_000 : 0;
  const names = workloadNames(staying.map(({ owner }) => owner));
  return {
    ms: overlapMs + Math.max(overlapMs, tokenWaitMs(staying, shared.settings)),
    notes: [
      ...notes('risk', cachedTokens(context, staying)),
      ...notes(
        'check',
        isNeeded &&
          staying.length > 0 &&
          `The rotation waits for these workloads to reread their tokens, unless you restart them after Issuing: ${names}.`,
      ),
    ],
  };
}

/** Warns of the workloads that keep running with a cached token. The API servers' count cannot tell whose it is. */
function cachedTokens({ observation, shared, nodes }: KeyContext, staying: readonly TokenHolder[]): Draft {
  const watched = staying.filter(({ owner }) => !isSkippedBy(observation.operation.spec.skipWorkloads, owner));
  if (!watchesStaleUse(watched, shared.settings)) return undefined;
  const caching = watched.filter(({ oldTokenUse }) => oldTokenUse?.isKept).map(({ owner }) => owner);
  if (caching.length > 0)
    return blocking(
      `These workloads do not reload their tokens, so the rotation will block in Rewriting until you restart them: ${workloadNames(caching)}.`,
      'To continue without them, use --skip-workload.',
    );
  return (
    nodes.some(({ keys: { value } }) => value.server.known && value.server.value.staleTokens > 0) &&
    'Some clients do not reload their tokens (serviceaccount_stale_tokens_total is above 0). One that Ichor does not restart may block the rotation in Rewriting.'
  );
}
