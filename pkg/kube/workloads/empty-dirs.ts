import type { Container, ObjectMeta, PodObject } from '../objects.ts';
import { parseTime } from '../times.ts';
import { volumePath } from './pods.ts';
import { stoppableContainers } from './stopped-containers.ts';

/** With the value `true`, the owner accepts that a pod ends, and its emptyDirs with it. */
export const SAFE_TO_EVICT = 'cluster-autoscaler.kubernetes.io/safe-to-evict';

const DATABASE_WORDS = ['db', 'database', 'storage'];
const TEMPORARY_WORDS = ['tmp', 'temp', 'cache', 'scratch'];
const SCRATCH_WORDS = [...TEMPORARY_WORDS, 'run', 'log', 'logs', 'plugins'];

/** The emptyDirs in which a pod may hold data, as far as the pod object shows. */
export interface EmptyDirs {
  /** Those that are named like a database, which can look empty. */
  readonly named: readonly string[];
  /** Those for which only the files can tell. */
  readonly others: readonly string[];
  /** When its last init container finished. A new pod would get every file up to then again. */
  readonly filledAt: number;
  readonly node: string;
  /** The node's IP address, or else its name. */
  readonly address: string;
  /** As `NAME:ID`. Absent if Talos cannot restart them. */
  readonly containers: readonly string[] | undefined;
}

/**
 * `undefined` if the pod cannot hold data in an emptyDir. One in memory never does, because its owner has accepted that
 * a reboot empties it. A pod that can write to a claim keeps its data there.
 */
export function emptyDirsOf(pod: PodObject): EmptyDirs | undefined {
  const { volumes = [], containers = [], initContainers = [], restartPolicy = 'Always', nodeName = '' } = pod.spec;
  const { phase = 'Running', hostIP = nodeName, initContainerStatuses = [] } = pod.status ?? {};
  const onDisk = volumes.filter(({ emptyDir }) => emptyDir && emptyDir.medium !== 'Memory').map(({ name }) => name);
  if (onDisk.length === 0 || phase !== 'Running' || restartPolicy !== 'Always' || writesClaim(pod)) return undefined;
  const sidecars = initContainers.filter((each) => each.restartPolicy === 'Always');
  const named = onDisk.filter((name) => hasWord(name, DATABASE_WORDS) && !hasWord(name, TEMPORARY_WORDS));
  const others = onDisk.filter((name) => !named.includes(name) && !isScratch(name, [...containers, ...sidecars]));
  if (named.length + others.length === 0) return undefined;
  const ends = initContainerStatuses
    .filter(({ name }) => !sidecars.some((each) => each.name === name))
    .flatMap(({ state }) => parseTime(state?.terminated?.finishedAt) ?? []);
  const filledAt = Math.max(...ends);
  return { named, others, filledAt, node: nodeName, address: hostIP, containers: stoppableContainers(pod) };
}

/** Where the kubelet keeps an emptyDir on its node. */
export function emptyDirPath(podUid: string, volume: string): string {
  return volumePath(podUid, 'empty-dir', volume);
}

/** Whether the owner has given up the data of this pod or workload. */
export function isGivenUp({ annotations }: Pick<ObjectMeta, 'annotations'> = {}): boolean {
  return annotations?.[SAFE_TO_EVICT]?.toLowerCase() === 'true';
}

/** A volume that one container uses as `/tmp` may be another's database, so every mount must look like scratch. */
function isScratch(volume: string, containers: readonly Container[]): boolean {
  if (hasWord(volume, SCRATCH_WORDS)) return true;
  const mounts = containers.flatMap(({ volumeMounts = [] }) => volumeMounts).filter(({ name }) => name === volume);
  const isMountedAsScratch =
    mounts.length > 0 && mounts.every(({ mountPath = '' }) => hasWord(mountPath, SCRATCH_WORDS));
  return isMountedAsScratch && !volume.includes('data');
}

/** Words end at each character that is no letter, and in camel case. */
function hasWord(text: string, words: readonly string[]): boolean {
  return text.split(/[^a-zA-Z]+|(?<=[a-z])(?=[A-Z])/).some((word) => words.includes(word.toLowerCase()));
}

function writesClaim({ spec: { volumes = [], containers = [] } }: PodObject): boolean {
  const claims = volumes.filter(({ persistentVolumeClaim: claim }) => claim && !claim.readOnly).map(({ name }) => name);
  return containers.some(
    ({ volumeMounts = [], volumeDevices = [] }) =>
      volumeDevices.length > 0 || volumeMounts.some(({ name, readOnly }) => claims.includes(name) && !readOnly),
  );
}
