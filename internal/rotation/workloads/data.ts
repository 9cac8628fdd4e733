import { type DataPod, MAX_DATA_PODS } from '../../../api/v1alpha1/index.ts';

/** A pod that holds data in an emptyDir. */
export interface HoldingPod extends DataPod {
  readonly node: string;
  /** Whether the pod or its workload has the annotation that gives the data up. */
  readonly isGivenUp: boolean;
}

/** How long the kubelet may take to report that a stopped container is not ready. */
const UNREADY_SECONDS = 15;

/** What the status keeps of these pods. Those whose owner has yet to decide come first. */
export function storedPods(pods: readonly HoldingPod[] | undefined): { dataPods?: DataPod[] } {
  const dataPods = pods
    ?.toSorted((a, b) => Number(a.isGivenUp) - Number(b.isGivenUp))
    .slice(0, MAX_DATA_PODS)
    .map(({ name, volumes, address, containers }) => ({ name, volumes, address, ...(containers && { containers }) }));
  return dataPods ? { dataPods } : {};
}

/** Names the volumes of these pods, as in "the emptyDir data". */
export function volumesText(pods: readonly Pick<DataPod, 'volumes'>[]): string {
  const names = [...new Set(pods.flatMap(({ volumes }) => volumes))];
  return `the emptyDir${names.length === 1 ? '' : 's'} ${names.join(', ')}`;
}

/** The command with which an owner gives up these pods and their data. The consent ends with the pods. */
export function giveUpCommand(namespace: string, pods: readonly string[]): string {
  return `kubectl annotate pod -n ${namespace} ${pods.join(' ')} cluster-autoscaler.kubernetes.io/safe-to-evict=true --overwrite`;
}

/**
 * The command that restarts each container of these pods, one pod at a time. It names the IDs, because Talos otherwise
 * takes any container of that name, even one that has exited.
 */
export function stopCommand(namespace: string, pods: readonly DataPod[]): string | undefined {
  const words = pods.flatMap(({ name, address, containers = [''] }) => [name, address, ...containers]);
  if (pods.length === 0 || ![namespace, ...words].every((word) => /^[\w:][\w.:-]*$/.test(word))) return undefined;
  return pods
    .flatMap(({ name, address, containers = [] }, index) => [
      ...containers.map((id) => `talosctl -n ${address} restart -k ${namespace}/${name}:${id}`),
      ...(index < pods.length - 1
        ? [`sleep ${UNREADY_SECONDS}`, `kubectl -n ${namespace} wait pod/${name} --for=condition=Ready --timeout=10m`]
        : []),
    ])
    .join(' && ');
}
