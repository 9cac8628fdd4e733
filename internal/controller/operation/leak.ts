import { type TalosOperation, targetsOfOperation } from '../../../api/v1alpha1/index.ts';
import type { OperationResource } from '../../../api/v1alpha1/resources/index.ts';
import { asStarted } from '../../../api/v1alpha1/resources/operation-conversion.ts';
import { messageOf } from '../../engine/unknown.ts';
import { createClusterView } from '../../operations/cluster-view.ts';
import { declareSharedKey, policyForKey } from '../../operations/policy/leak.ts';
import { makeWay } from '../../operations/recovery/escalate.ts';
import { withoutRecords } from '../../rotation/behind.ts';
import { revisionAfterLeak } from '../../rotation/keys/pair.ts';
import { isLeakResponse } from '../../rotation/queue.ts';
import { startBlocker } from '../../rotation/refused-targets.ts';
import { remediesFor } from '../../rotation/remedies/index.ts';
import { type KubernetesStore, parseOperation } from '../../store/kubernetes/index.ts';
import type { ControllerContext } from '../context.ts';
import type { Obstacle } from './order.ts';
import { reusedName } from './reused-name.ts';
import { resolveTargets } from './source.ts';

/**
 * Checks a response to a leak while another operation runs. Only if it passes are the secrets listed and that operation
 * ended. Returns why the response waits, with the reason `ForeignOperation`, or why it is refused.
 */
export async function preempt(
  context: ControllerContext,
  store: KubernetesStore,
  resource: OperationResource,
  ahead: TalosOperation,
): Promise<Obstacle> {
  const { connections, clock, settings } = context;
  const asked = parseOperation(resource);
  try {
    const early = (await reusedName(store, resource)) ?? (await leaveKeyToPair(context, store, asked));
    if (early) return early;
    const { obstacle, bundle, ...found } =
      resource.status?.phase === 'Paused' ? {} : await resolveTargets(store, asked, clock);
    if (obstacle) return obstacle;
    const response = asStarted(asked, found);
    using view = createClusterView({ store, connections, clock });
    // Fails while no API server answers, which is no reason to refuse.
    await view.controlPlanes();
    const observation = withoutRecords(await view.observe(response, bundle), true);
    const blocker = startBlocker(observation, settings);
    if (blocker) return { ...blocker, remedies: remediesFor(blocker, observation) };
    const { text } = await makeWay({ store, view, clock }, response, ahead);
    return { reason: 'ForeignOperation', message: `waiting for operation ${ahead.metadata.name}. ${text}` };
  } catch (error) {
    return { reason: 'CallFailed', message: messageOf(error) };
  }
}

/** If only the encryption key of a pair has to be replaced after a leak, lists it. The policy does the rest. */
export async function leaveKeyToPair(
  { connections, clock }: ControllerContext,
  store: KubernetesStore,
  operation: TalosOperation,
): Promise<Obstacle | undefined> {
  const isOnlyKey = isLeakResponse(operation) && targetsOfOperation(operation).join() === 'etcd-encryption';
  const policy = isOnlyKey ? await policyForKey(store) : undefined;
  if (policy === undefined) return undefined;
  using view = createClusterView({ store, connections, clock });
  await declareSharedKey({ store, view, clock }, operation.metadata.name);
  const message = `the bundle is listed as leaked, and this operation has nothing more to do. ${revisionAfterLeak(policy).join(' ')}`;
  return { reason: 'KeySharedWithPair', message };
}
