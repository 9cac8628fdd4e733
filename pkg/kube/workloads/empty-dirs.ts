import { posix } from 'node:path';
import type { Container, ObjectMeta, PodObject } from '../objects.ts';
import { firstInitialisedAt, hasRunBefore, initContainersOf } from './pod-init.ts';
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
  /** For each of those that an init container can write to, the time up to which a new pod would get its files again. */
  readonly filledAt: ReadonlyMap<string, number>;
  readonly node: string;
  /** The node's IP address, or else its name. */
  readonly address: string;
  /** As `NAME:ID`. Absent if Talos cannot restart them. */
  readonly containers: readonly string[] | undefined;
}

/**
 * `undefined` if the pod cannot hold data in an emptyDir. One in memory never does, because its owner has accepted that
 * a reboot empties it. A pod that can write to a claim keeps its data there, unless a name says otherwise.
 */
export function emptyDirsOf(pod: PodObject): EmptyDirs | undefined {
  const { volumes = [], containers = [], initContainers = [], restartPolicy = 'Always', nodeName = '' } = pod.spec;
  const { phase = 'Running', hostIP = nodeName } = pod.status ?? {};
  // A pod can be pending again while its init containers rerun.
  const hasStarted = phase === 'Running' || (phase === 'Pending' && hasRunBefore(pod));
  const inits = initContainersOf(pod);
  const lasting = [...containers, ...initContainers.filter((each) => !inits.includes(each))];
  const onDisk = volumes
    .filter(({ name, emptyDir }) => emptyDir && emptyDir.medium !== 'Memory' && mountsOf(name, lasting).length > 0)
    .map(({ name }) => name);
  if (onDisk.length === 0 || !hasStarted || restartPolicy !== 'Always') return undefined;
  const named = onDisk.filter((name) => hasWord(name, DATABASE_WORDS) && !hasWord(name, TEMPORARY_WORDS));
  const others = writesClaim(pod) ? [] : onDisk.filter((name) => !named.includes(name) && !isScratch(name, lasting));
  if (named.length + others.length === 0) return undefined;
  const filled = others.filter((name) => mountsOf(name, inits).some(({ readOnly }) => !readOnly));
  const filledAt = new Map(filled.map((name) => [name, firstInitialisedAt(pod) ?? -Infinity]));
  return { named, others, filledAt, node: nodeName, address: hostIP, containers: stoppableContainers(pod) };
}

/** Whether a new pod would miss this regular file. Its path is relative to the volume. */
export function isOwnFile(
  { filledAt }: Pick<EmptyDirs, 'filledAt'>,
  volume: string,
  { path, size, modifiedAt }: { readonly path: string; readonly size: number; readonly modifiedAt: number },
): boolean {
  return size > 0 && modifiedAt > (filledAt.get(volume) ?? -Infinity) && !hasWord(posix.dirname(path), TEMPORARY_WORDS);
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
  const isMountedAsScratch = mountsOf(volume, containers).every(({ mountPath = '' }) =>
    hasWord(mountPath, SCRATCH_WORDS),
  );
  return isMountedAsScratch && !volume.includes('data');
}

function mountsOf(volume: string, containers: readonly Container[]): NonNullable<Container['volumeMounts']> {
  return containers.flatMap(({ volumeMounts = [] }) => volumeMounts).filter(({ name }) => name === volume);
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
