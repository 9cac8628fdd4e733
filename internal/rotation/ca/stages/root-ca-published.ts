import type { Context } from '../../context.ts';
import { type Decision, waitFor } from '../../decision.ts';
import { hold, unreadable } from '../../hold.ts';
import { someNames } from '../../names.ts';
import { conditionOf, setCondition } from './condition.ts';

/** This namespace is never new, so a stale kube-root-ca.crt in it means that the old CA was published again. */
export const OLDEST_NAMESPACE = 'kube-system';

/**
 * Waits until every namespace's kube-root-ca.crt has the new CA, before the old CA is dropped. Pods that start from then
 * on trust the new CA.
 */
export function rootCaPublished(context: Context): Decision | undefined {
  const reading = context.observation.kubernetes.rootCa;
  if (reading === undefined)
    return waitFor({ reason: 'PublishingRootCA', message: 'reading kube-root-ca.crt of every namespace' });
  if (!reading.known) return unreadable(context, 'kube-root-ca.crt', reading);
  const { stale, total } = reading.value;
  const published = stale.length === 0;
  const message = published
    ? `kube-root-ca.crt has the new CA in all ${total} namespaces`
    : `kube-root-ca.crt lacks the new CA in ${stale.length} of ${total} namespaces: ${someNames(stale)}`;
  // The condition records the time of publication. Pods that started before it have read the old CA.
  const wasPublished = conditionOf(context, 'RootCaPublished')?.status === 'True';
  // Set the condition once every namespace has the new CA, and clear it only if kube-system loses that CA. Clearing it
  // for each new namespace would restart workloads repeatedly.
  if (published ? !wasPublished : wasPublished && stale.includes(OLDEST_NAMESPACE))
    return setCondition('RootCaPublished', published, { reason: 'PublishingRootCA', message });
  if (published) return undefined;
  // A newly created namespace only causes a wait. If the new CA is never published, the operation blocks.
  return wasPublished
    ? waitFor({ reason: 'PublishingRootCA', message })
    : hold(context, { reason: 'PublishingRootCA', message });
}
