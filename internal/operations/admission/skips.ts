import { CLAUSES, type TalosOperation } from '../../../api/v1alpha1/index.ts';
import { groupPodOwners, isKubeError, type KubeClient, listWorkloads } from '../../../pkg/kube/index.ts';
import { ownerText } from '../../engine/workloads/owner.ts';
import { namesWorkload } from '../../rotation/workloads/names.ts';
import type { Facts } from './facts.ts';
import type { Refusal } from './move.ts';
import { byHand } from './steps.ts';

/**
 * Refuses to skip a workload that does not exist: the one that was meant would be restarted. One that a resumed
 * operation has on record is accepted, even without a pod. Nothing is refused if the workloads cannot be listed, as for
 * a user who may not read the keys.
 */
export async function unknownSkip(
  { view }: Pick<Facts, 'view'>,
  given: readonly string[] = [],
  resumed?: TalosOperation,
): Promise<Refusal | undefined> {
  const { workloads = [], readyBefore = [], takenDown = [], stoppedWorkload } = resumed?.status.caRotation ?? {};
  const recorded = [...workloads, ...readyBefore, ...takenDown, stoppedWorkload];
  const entries = given.filter(
    (entry) =>
      !resumed?.spec.skipWorkloads?.includes(entry) &&
      !recorded.some((each) => each && namesWorkload(entry, each.owner)),
  );
  if (entries.length === 0) return undefined;
  const owners = await view
    .controlPlanes()
    .then((planes) => view.session.anyKube(planes, listOwners))
    .catch(() => undefined);
  const unknown = owners && entries.find((entry) => !owners.some((owner) => namesWorkload(entry, owner)));
  if (unknown === undefined) return undefined;
  return {
    reason: 'InvalidSpec',
    message: `cannot skip ${JSON.stringify(unknown)}: the cluster has no such workload`,
    first: [byHand(`${CLAUSES.workloadName.cli} as NAMESPACE/KIND/NAME or NAMESPACE/NAME.`)],
  };
}

/** The owners of all pods, and the workloads that have no pod now. */
async function listOwners(client: KubeClient): Promise<string[]> {
  const declared = (['Deployment', 'StatefulSet', 'DaemonSet'] as const).map((kind) =>
    listWorkloads(client, [kind], (name) => ownerText({ ...name, owner: kind })).catch((error: unknown) => {
      if (!isKubeError(error) || error.status !== 404) throw error;
      return [];
    }),
  );
  const running = groupPodOwners(client, {}, () => true).then((groups) => groups.map(ownerText));
  return (await Promise.all([running, ...declared])).flat();
}
