import type { PodGroup } from '../../../pkg/kube/index.ts';
import { productTraits } from '../../../pkg/kube/products/table.ts';
import type { EmptyDirs } from '../../../pkg/kube/workloads/empty-dirs.ts';
import type { PodTraits } from '../../../pkg/kube/workloads/pod-traits.ts';
import { signsOf } from '../../../pkg/kube/workloads/signs.ts';
import type { HoldingPod } from '../../rotation/workloads/data.ts';
import type { Declared } from './declared.ts';

/** A pod whose spec does not rule out data in an emptyDir. */
export type Candidate = PodTraits & { readonly emptyDirs: EmptyDirs };

/** The volumes of a pod that have files of its own or could not be listed. `undefined` if nobody has tried. */
export type Listings = (uid: string) => readonly string[] | undefined;

/**
 * The pods of a workload that hold data in an emptyDir. Restarts, reboots and the plan all go by this. A pod that was
 * not listed is taken to be like its listed replicas, and to hold data if there are none.
 */
export function podsWithData(group: PodGroup, declared: Declared | undefined, listings: Listings): HoldingPod[] {
  const pods = candidatesOf(group, declared);
  const listed = pods.map(({ uid }) => listings(uid)).filter((each) => each !== undefined);
  const ofReplicas = listed.length > 0 ? listed.flat() : undefined;
  return pods.flatMap(({ name, uid, isGivenUp, emptyDirs: { named, others, node, address, containers } }) => {
    const written = isInterchangeable(group, declared) ? [] : (listings(uid) ?? ofReplicas ?? others);
    const volumes = [...named, ...others.filter((each) => written.includes(each))];
    const pod = { name, volumes, node, address, ...(containers && { containers: [...containers] }) };
    return volumes.length > 0 ? { ...pod, isGivenUp: isGivenUp || declared?.isGivenUp === true } : [];
  });
}

/** The pods of a workload about which the files could tell something. */
export function podsToList(group: PodGroup, declared: Declared | undefined): Candidate[] {
  if (isInterchangeable(group, declared)) return [];
  return candidatesOf(group, declared).filter(({ emptyDirs }) => emptyDirs.others.length > 0);
}

function candidatesOf(group: PodGroup, declared: Declared | undefined): Candidate[] {
  const pods = group.traits.filter((each): each is Candidate => each.emptyDirs !== undefined);
  return pods.length > 0 && productTraits(signsOf(group, declared)).hasOnlyScratch ? [] : pods;
}

/** No one of these pods can be the only place for a file. */
function isInterchangeable({ owner, system }: PodGroup, declared: Declared | undefined): boolean {
  return owner === 'DaemonSet' || system !== undefined || (owner === 'Deployment' && (declared?.replicas ?? 1) > 1);
}
