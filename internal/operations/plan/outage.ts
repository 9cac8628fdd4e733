import type { TalosOperation } from '../../../api/v1alpha1/index.ts';
import { isKubeError } from '../../../pkg/kube/index.ts';
import { isKnown } from '../../rotation/context.ts';
import { askedPlanes, blamingEtcd } from '../../rotation/gates/etcd-down.ts';
import { forEtcdDown } from '../../rotation/remedies/etcd-down.ts';
import { adviceAbout } from '../../rotation/remedies/talosctl.ts';
import { contextOf } from '../../rotation/tracks.ts';
import type { ClusterView } from '../cluster-view.ts';
import { OperationError } from '../error.ts';
import { connectionAdvice } from '../error-advice.ts';

/** Fails unless the control planes can be listed. If only Kubernetes is down, the error says why, and what to do. */
export async function checkListed(view: ClusterView, draft: TalosOperation): Promise<void> {
  try {
    await view.controlPlanes();
  } catch (error) {
    if (!isKubeError(error) || connectionAdvice(error) !== undefined) throw error;
    const observation = await view.observe(draft).catch(() => undefined);
    const planes = observation ? askedPlanes(observation).filter(isKnown) : [];
    if (observation === undefined || planes.length === 0) throw error;
    const found = { reason: 'KubernetesUnknown', message: `no API server lists the nodes: ${error.message}` } as const;
    const advice =
      forEtcdDown(contextOf(observation))?.description ?? adviceAbout('ApiServerNotReady', planes[0]?.name, planes);
    throw new OperationError('unreachable', blamingEtcd(observation, found).message, advice, error);
  }
}
