import { controllerOf, type KubeClient, listWorkloads, type PodObject } from '../../../pkg/kube/index.ts';
import { emptyDirsOf } from '../../../pkg/kube/workloads/empty-dirs.ts';
import { restartableOwner } from '../../../pkg/kube/workloads/owner-name.ts';
import { groupPods } from '../../../pkg/kube/workloads/owners.ts';
import { podsOnNodes } from '../../../pkg/kube/workloads/pods.ts';
import type { Observation, Reading } from '../../rotation/observation.ts';
import { type Loss, unaccepted } from '../../rotation/reboot/losses.ts';
import { viaAny } from '../observe/kubernetes.ts';
import type { Session } from '../session.ts';
import { declaredBy } from './declared.ts';
import { podsWithData } from './held-data.ts';
import { ownerText } from './owner.ts';
import { LISTING_FRESH_MS, type Look } from './pod-files.ts';
import { surveyOf } from './survey.ts';

/** What a reboot of these nodes would erase, although its owner has not given it up. */
export async function readUnacceptedLosses(
  session: Session,
  { operation, machines, now }: Observation,
  nodes: readonly string[],
): Promise<Reading<Loss[]>> {
  if (nodes.length === 0) return { known: true, value: [] };
  const ask = machines.filter(({ role, talos }) => role === 'controlplane' && talos.known);
  return viaAny({ session, ask }, async (client) =>
    unaccepted(operation, await readLosses(session, client, await podsOnNodes(client, nodes), { machines, now })),
  );
}

/** What a reboot of their nodes would erase of these pods. DaemonSets and static pods never count. */
export async function readLosses(
  session: Session,
  client: KubeClient,
  pods: readonly PodObject[],
  look: Look,
): Promise<Loss[]> {
  const bare = new Set(pods.filter(isBare).map(({ metadata }) => metadata.uid));
  const candidates = pods.filter((pod) => bare.has(pod.metadata.uid) || emptyDirsOf(pod) !== undefined);
  const groups = (await groupPods(client, candidates)).filter(({ owner }) => owner !== 'DaemonSet');
  const kinds = new Set(groups.flatMap((group) => restartableOwner(ownerText(group))?.kind ?? []));
  const declared = new Map(
    await listWorkloads(
      client,
      kinds,
      (name, object) => [ownerText({ ...name, owner: name.kind }), declaredBy(object)] as const,
    ),
  );
  const { files } = surveyOf(session);
  const losses = groups.map(async (group): Promise<Loss[]> => {
    const own = declared.get(ownerText(group));
    await files.list(group, own, look, LISTING_FRESH_MS);
    const holding = new Map(podsWithData(group, own, files.listings).map((pod) => [pod.name, pod]));
    return group.traits.flatMap(({ name, uid, isGivenUp }) => {
      const held = holding.get(name);
      const loss = {
        namespace: group.namespace,
        name,
        uid,
        owner: ownerText(group),
        volumes: held?.volumes ?? [],
        isBare: bare.has(uid),
      };
      return held || loss.isBare ? { ...loss, isGivenUp: held?.isGivenUp ?? isGivenUp } : [];
    });
  });
  return (await Promise.all(losses)).flat();
}

/** A pod that runs to completion was never meant to stay. */
function isBare(pod: PodObject): boolean {
  return controllerOf(pod) === undefined && (pod.spec.restartPolicy ?? 'Always') === 'Always';
}
