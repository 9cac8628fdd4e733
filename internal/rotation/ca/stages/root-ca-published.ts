import type { Context } from '../../context.ts';
import { type Decision, waitFor } from '../../decision.ts';
import { hold, unreadable } from '../../hold.ts';
import { someNames } from '../../names.ts';
import { conditionOf, setCondition } from './condition.ts';
import { bundleInUse } from './root-ca-bundle.ts';

/** As old as the cluster: where its kube-root-ca.crt is stale again, the old CA was published again. */
const OLDEST_NAMESPACE = 'kube-system';

/** Every namespace's kube-root-ca.crt is the new CA before the old one is dropped: pods started from then on trust the right one. */
export function rootCaPublished(context: Context): Decision | undefined {
  const reading = context.observation.kubernetes.rootCa;
  if (reading === undefined)
    return waitFor({ reason: 'PublishingRootCA', message: 'reading kube-root-ca.crt of every namespace' });
  if (!reading.known) return unreadable(context, 'kube-root-ca.crt', reading);
  const { stale, total } = reading.value;
  const published = stale.length === 0;
  const expected = bundleInUse(context.observation) === undefined ? 'the new CA' : 'the bundle of both CAs';
  const message = published
    ? `kube-root-ca.crt is ${expected} in all ${total} namespaces`
    : `kube-root-ca.crt is not ${expected} in ${stale.length} of ${total} namespaces: ${someNames(stale)}`;
  // The condition keeps the moment: pods that started before it have read the old CA.
  const wasPublished = conditionOf(context, 'RootCaPublished')?.status === 'True';
  // A namespace that was made this moment does not undo it, or its workloads would be restarted again and again.
  if (published ? !wasPublished : wasPublished && stale.includes(OLDEST_NAMESPACE))
    return setCondition('RootCaPublished', published, { reason: 'PublishingRootCA', message });
  if (published) return undefined;
  // One that was made this moment is not worth a block; one that does not come at all is.
  return wasPublished
    ? waitFor({ reason: 'PublishingRootCA', message })
    : hold(context, { reason: 'PublishingRootCA', message });
}
