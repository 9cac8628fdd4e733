import { isDeepStrictEqual } from 'node:util';
import type { OwnerReference, PodObject, Volume } from '../objects.ts';
import { parseTime } from '../times.ts';
import { type EmptyDirs, emptyDirsOf, isGivenUp } from './empty-dirs.ts';
import { initialisedAt } from './pod-init.ts';
import { startMsOf } from './pod-start.ts';
import { controllerOf } from './pods.ts';

/** What a pod's spec says about its need for a restart, and about the risk of one. */
export interface PodTraits {
  readonly name: string;
  readonly uid: string;
  readonly account: string;
  /** Whether it asks for a token for another audience, or for `ca.crt` in a volume of its own. */
  readonly asksForCredentials: boolean;
  /** Whether it asks for `ca.crt` in a volume of its own, or beside a token for another audience. */
  readonly asksForCa: boolean;
  /** The names and the images of its containers, init containers included. */
  readonly containers: readonly string[];
  readonly images: readonly string[];
  readonly hostPaths: readonly string[];
  readonly claims: readonly string[];
  readonly emptyDirs: EmptyDirs | undefined;
  /** Whether its owner accepts the loss of the pod and its emptyDirs. */
  readonly isGivenUp: boolean;
  readonly labels: Readonly<Record<string, string>>;
  /** See {@link flagsOf}. */
  readonly flags: readonly string[];
  readonly controller: OwnerReference | undefined;
  /** By the API server's clock, in ms since the epoch. */
  readonly createdAt: number;
  /** Since when all of its containers have been running, by its node's clock. Infinity if one is not. */
  readonly runningSince: number;
  readonly hasRestarted: boolean;
  /** How long it took to become ready. */
  readonly startMs?: number;
  /** When the first of its running ordinary containers started, by that clock. Infinity if none runs. */
  readonly startedAt: number;
  /** When its init containers last finished, by that clock. */
  readonly initialisedAt: number | undefined;
  /** When a container that is running again last started. */
  readonly restartedAt: number | undefined;
  /** How many containers mount a service-account token, apart from init containers that have finished. */
  readonly tokenContainers: number;
}

/** The result shares its equal lists and objects with `neighbour`, so that replicas hold one copy of their template. */
export function traitsOf(pod: PodObject, neighbour?: PodTraits): PodTraits {
  const shared = <K extends keyof PodTraits>(key: K, value: PodTraits[K]): PodTraits[K] =>
    neighbour && isDeepStrictEqual(neighbour[key], value) ? neighbour[key] : value;
  const { name, uid, labels = {}, creationTimestamp } = pod.metadata;
  const { serviceAccountName = 'default', volumes = [] } = pod.spec;
  const containers = [...(pod.spec.initContainers ?? []), ...(pod.spec.containers ?? [])];
  const { containerStatuses = [], initContainerStatuses = [] } = pod.status ?? {};
  const statuses = [...containerStatuses, ...initContainerStatuses.filter(({ state }) => !state?.terminated)];
  const starts = statuses.map(({ state }) => parseTime(state?.running?.startedAt) ?? Infinity);
  const restarts = starts.filter((start, index) => start < Infinity && statuses[index]?.restartCount);
  const live = containers.filter(
    ({ name }) => !initContainerStatuses.some((each) => each.name === name && each.state?.terminated),
  );
  const tokens = volumes.filter(({ projected }) => projected?.sources?.some((each) => each.serviceAccountToken));
  const mounting = live.filter(({ volumeMounts }) =>
    volumeMounts?.some(({ name }) => tokens.some((each) => each.name === name)),
  );
  const asked = volumes.filter(
    (each) => isRootCa(each) || each.projected?.sources?.some((source) => source.serviceAccountToken?.audience),
  );
  return {
    name,
    uid,
    account: serviceAccountName,
    asksForCredentials: asked.length > 0,
    asksForCa: asked.some((each) => isRootCa(each) || each.projected?.sources?.some(isRootCa)),
    containers: shared(
      'containers',
      containers.flatMap((each) => each.name ?? []),
    ),
    images: shared(
      'images',
      containers.flatMap((each) => each.image ?? []),
    ),
    hostPaths: shared(
      'hostPaths',
      volumes.flatMap(({ hostPath }) => hostPath?.path ?? []),
    ),
    claims: shared(
      'claims',
      volumes.flatMap(({ persistentVolumeClaim }) => persistentVolumeClaim?.claimName ?? []),
    ),
    emptyDirs: emptyDirsOf(pod),
    isGivenUp: isGivenUp(pod.metadata),
    labels: shared('labels', labels),
    flags: shared('flags', flagsOf(pod.metadata)),
    controller: shared('controller', controllerOf(pod)),
    createdAt: parseTime(creationTimestamp) ?? 0,
    runningSince: starts.length === 0 ? Infinity : Math.max(...starts),
    hasRestarted: statuses.some(({ restartCount = 0 }) => restartCount > 0),
    startMs: startMsOf(pod),
    startedAt: Math.min(...starts.slice(0, containerStatuses.length)),
    initialisedAt: initialisedAt(pod),
    restartedAt: restarts.length === 0 ? undefined : Math.max(...restarts),
    tokenContainers: mounting.length || live.length,
  };
}

/**
 * The keys of the annotations and labels that are not turned off. People write `True` and `yes` as well as `true`. One
 * that is meant for one rotation keeps its value, as `KEY=for-FINGERPRINT`, and is left out if it names none.
 */
export function flagsOf({
  annotations = {},
  labels = {},
}: Pick<PodObject['metadata'], 'annotations' | 'labels'> = {}): string[] {
  return [...Object.entries(annotations), ...Object.entries(labels)].flatMap(([key, value]) => {
    const [scoped, digits = ''] = /^\W*for-([0-9a-f]*)/.exec(value.toLowerCase()) ?? [];
    if (scoped) return digits.length >= 8 ? `${key}=for-${digits}` : [];
    return /^(false|no|n|off|0|disabled)$/i.test(value) ? [] : key;
  });
}

function isRootCa({ configMap }: Pick<Volume, 'configMap'>): boolean {
  return configMap?.name === 'kube-root-ca.crt';
}
