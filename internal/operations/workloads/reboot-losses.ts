import { SAFE_TO_EVICT } from '../../../pkg/kube/workloads/empty-dirs.ts';
import { annotatePod } from '../../../pkg/kube/workloads/pods.ts';
import { readUnacceptedLosses } from '../../engine/workloads/reboot-losses.ts';
import type { Settings } from '../../rotation/context.ts';
import type { Observation, Reading } from '../../rotation/observation.ts';
import { type Loss, lossesText, protectsData, rebootedNodes } from '../../rotation/reboot/losses.ts';
import { contextOf } from '../../rotation/tracks.ts';
import type { ClusterView } from '../cluster-view.ts';

type View = Pick<ClusterView, 'session'>;

/** What the certain reboots of a new rotation would erase, although its owner has not given it up. */
export function unacceptedLosses(
  { session }: View,
  observation: Observation,
  settings?: Settings,
): Promise<Reading<Loss[]>> {
  const { operation } = observation;
  const asks = operation.status.stage === 'Pending' && protectsData(operation);
  return readUnacceptedLosses(session, observation, asks ? rebootedNodes(contextOf(observation, settings)) : []);
}

/** Gives those up on the owner's behalf, and names them. Only for a cluster that its owner has offered for tests. */
export async function acceptLosses(view: View, observation: Observation): Promise<string | undefined> {
  const losses = await unacceptedLosses(view, observation);
  if (!losses.known) throw new Error(`cannot list the pods of the nodes that reboot: ${losses.message}`);
  for (const pod of losses.value)
    await view.session.anyKube(planesOf(observation), (client) =>
      annotatePod(client, pod, { [SAFE_TO_EVICT]: 'true' }),
    );
  return losses.value.length > 0 ? lossesText(losses.value) : undefined;
}

function planesOf({ machines }: Observation): Observation['machines'] {
  return machines.filter(({ role, talos }) => role === 'controlplane' && talos.known);
}
