// The Kubernetes objects of an application.
import { mountsOf, volumesOf } from '../../../../internal/simulator/empty-dirs.ts';
import { WORLD_START } from '../../../../internal/simulator/index.ts';
import { type NodeObject, toMicroTime, toTime } from '../../../../pkg/kube/index.ts';
import { containerIdOf, lastStopOf, restartCountOf, startOf } from './containers.ts';
import { emptyDirsOf, ROOT_CA_VOLUME, TOKEN_VOLUME } from './empty-dirs.ts';
import {
  type App,
  desiredHealthy,
  graceOf,
  isOrdered,
  isStateful,
  livePods,
  NAMESPACE,
  PINNED_NODE,
  type Pod,
  readyCount,
  type Site,
} from './model.ts';
import { allocatable, memoryOf, priorityOf, quotaUsed } from './room.ts';

export const OPERATOR_GROUP = 'db.example.com';

const HOSTNAME = 'kubernetes.io/hostname';
const CREATED = toTime(WORLD_START - 2 * 86_400_000);

const PREEMPTED = { type: 'DisruptionTarget', status: 'True', reason: 'PreemptionByScheduler' };
const EVICTED = { ...PREEMPTED, reason: 'EvictionByEvictionAPI' };

const TOKEN_MOUNT = { name: TOKEN_VOLUME, mountPath: '/var/run/secrets/kubernetes.io/serviceaccount' };
const PROJECTED = {
  name: TOKEN_VOLUME,
  projected: {
    sources: [
      { serviceAccountToken: { expirationSeconds: 3_607, path: 'token' } },
      { configMap: { name: 'kube-root-ca.crt' } },
    ],
  },
};

const ROOT_CA = { name: ROOT_CA_VOLUME, configMap: { name: 'kube-root-ca.crt' } };

const CSI_VOLUME = { name: 'plugins', hostPath: { path: '/var/lib/kubelet/csi-plugins' } };

const labelsOf = ({ spec }: App) => ({ app: spec.name, ...(spec.isVault && { 'app.kubernetes.io/name': 'vault' }) });

function metadataOf(name: string, more: object = {}) {
  return { name, namespace: NAMESPACE, uid: `uid-${name}`, resourceVersion: '1', creationTimestamp: CREATED, ...more };
}

function ownedBy(kind: string, name: string) {
  if (kind === 'Pod') return undefined;
  const apiVersion = kind === 'Database' ? `${OPERATOR_GROUP}/v1` : 'apps/v1';
  return { ownerReferences: [{ apiVersion, kind, name, uid: `uid-${name}`, controller: true }] };
}

/** Beside emptyDirs, a claim leaves the name `data` to one of them. */
const claimVolume = ({ spec }: App): string => (spec.claim ? 'claim' : 'data');

function hasClaims({ spec }: App): boolean {
  if (emptyDirsOf(spec).length > 0 || spec.claim) return spec.claim !== undefined;
  return isStateful(spec) || spec.detachSeconds !== undefined;
}

/** Splits what each container has into that of the ordinary containers, and that of the native sidecars. */
function byKind<T>({ spec }: App, each: (index: number) => T): [T[], T[]] {
  const all = spec.containers.map((_, index) => each(index));
  const count = all.length - (spec.sidecars ?? 0);
  return [all.slice(0, count), all.slice(count)];
}

const selectorOf = ({ spec }: App) => ({ matchLabels: { app: spec.name } });

const requesting = (size: number) =>
  size > 0 && { resources: { requests: { memory: Number.isInteger(size) ? `${size}Gi` : `${size * 1_024}Mi` } } };

function podSpecOf(app: App) {
  const { name, containers, onControlPlanes, placement, past, initSeconds, priority, claim, mountsRootCa } = app.spec;
  const emptyDirs = emptyDirsOf(app.spec);
  const mounts = [
    ...mountsOf(emptyDirs),
    ...(claim ? [{ name: claimVolume(app), mountPath: '/claim', readOnly: claim === 'read-only' }] : []),
    ...(mountsRootCa ? [{ name: ROOT_CA_VOLUME, mountPath: '/etc/root-ca' }] : []),
  ];
  const written = mountsOf(emptyDirs.filter(({ holds }) => holds === 'init-file' || app.spec.initMountsAll));
  const share = requesting(memoryOf(app.spec) / containers.length);
  const apart = [{ labelSelector: selectorOf(app), topologyKey: HOSTNAME }];
  const [ordinary, sidecars] = byKind(app, (index) => ({
    name: `c${index}`,
    image: `example.com/${name}-${index}:1`,
    ...share,
    ...(past !== 'crash-loop' && { readinessProbe: { httpGet: { port: 8_080 + index } } }),
    volumeMounts: index === 0 ? mounts : [],
  }));
  const initContainers = [
    ...(initSeconds ? [{ name: 'init', image: `example.com/${name}-init:1`, ...share, volumeMounts: written }] : []),
    ...sidecars.map((each) => ({ ...each, restartPolicy: 'Always' })),
  ];
  return {
    serviceAccountName: name,
    ...(priority && { priorityClassName: `priority-${priority}` }),
    restartPolicy: 'Always',
    terminationGracePeriodSeconds: graceOf(app),
    ...(initContainers.length > 0 && { initContainers }),
    containers: ordinary,
    volumes: [...volumesOf(emptyDirs), ...(mountsRootCa ? [ROOT_CA] : [])],
    ...(onControlPlanes && { nodeSelector: { 'node-role.kubernetes.io/control-plane': '' } }),
    ...(placement === 'pinned' && { nodeSelector: { [HOSTNAME]: PINNED_NODE } }),
    ...(placement === 'apart' && {
      affinity: { podAntiAffinity: { requiredDuringSchedulingIgnoredDuringExecution: apart } },
    }),
  };
}

const finalizersOf = ({ spec }: App) => spec.stop === 'finalizer' && { finalizers: ['example.com/cleanup'] };

/** Once the containers have stopped, the kubelet deletes the pod again, without a grace period. */
function deletionOf({ app, deletedAt, node, end }: Pod) {
  const seconds = end || node === undefined ? 0 : graceOf(app);
  return { deletionTimestamp: toTime(deletedAt + seconds * 1_000), deletionGracePeriodSeconds: seconds };
}

function templateOf(app: App, revision: number) {
  const { annotations } = app.revisions[revision];
  return { metadata: { labels: labelsOf(app), annotations, ...finalizersOf(app) }, spec: podSpecOf(app) };
}

function withToken(container: { readonly volumeMounts: readonly object[] }) {
  return { ...container, volumeMounts: [TOKEN_MOUNT, ...container.volumeMounts] };
}

export function podObject(pod: Pod) {
  const { app, name, uid, annotations, revision, deletedAt } = pod;
  const isOfSet = app.spec.kind === 'Deployment';
  const spec = podSpecOf(app);
  const claimName = `data-${app.spec.name}-${pod.slot ?? 0}`;
  const claims = hasClaims(app) ? [{ name: claimVolume(app), persistentVolumeClaim: { claimName } }] : [];
  return {
    metadata: metadataOf(name, {
      uid,
      annotations,
      creationTimestamp: toTime(pod.createdAt),
      labels: { ...labelsOf(app), [isOfSet ? 'pod-template-hash' : 'controller-revision-hash']: `r${revision}` },
      ...(isOfSet ? ownedBy('ReplicaSet', `${app.spec.name}-r${revision}`) : ownedBy(app.spec.kind, app.spec.name)),
      ...(deletedAt !== undefined && deletionOf(pod)),
      ...finalizersOf(app),
    }),
    spec: {
      ...spec,
      priority: priorityOf(app),
      preemptionPolicy: 'PreemptLowerPriority',
      ...(pod.node !== undefined && { nodeName: pod.node }),
      ...(spec.initContainers && { initContainers: spec.initContainers.map(withToken) }),
      containers: spec.containers.map(withToken),
      volumes: [PROJECTED, ...(app.spec.isCsiPlugin ? [CSI_VOLUME] : []), ...claims, ...spec.volumes],
    },
    status: podStatus(pod),
  };
}

function podStatus(pod: Pod) {
  const { app, node, startedAt, admittedAt = startedAt, isReady, readyChangedAt, end } = pod;
  const lastTransitionTime = toTime(readyChangedAt);
  if (node === undefined) {
    const { whyPending: message, nominated } = pod;
    const conditions = [
      { type: 'PodScheduled', status: 'False', reason: 'Unschedulable', message, lastTransitionTime },
    ];
    return { phase: 'Pending', conditions, ...(nominated && { nominatedNodeName: nominated }) };
  }
  const ready = { status: isReady ? 'True' : 'False', lastTransitionTime };
  const [containerStatuses, sidecars] = byKind(app, (index) => containerStatus(pod, index));
  const initContainerStatuses = [...(app.spec.initSeconds ? [initStatus(pod)] : []), ...sidecars];
  return {
    phase: end?.phase ?? (startedAt === undefined ? 'Pending' : 'Running'),
    ...(end && pod.deletedAt === undefined && { reason: 'Terminated' }),
    ...(admittedAt !== undefined && { startTime: toTime(admittedAt) }),
    conditions: [
      { type: 'Ready', ...ready },
      { type: 'ContainersReady', ...ready },
      // As on real Talos, it keeps its first time when the init container runs again.
      ...(startedAt ? [{ type: 'Initialized', status: 'True', lastTransitionTime: toTime(startedAt) }] : []),
      { type: 'PodScheduled', status: 'True', lastTransitionTime: toTime(admittedAt ?? pod.createdAt) },
      ...(pod.isPreempted ? [{ ...PREEMPTED, lastTransitionTime: toTime(pod.deletedAt) }] : []),
      ...(pod.isEvicted ? [{ ...EVICTED, lastTransitionTime: toTime(pod.deletedAt) }] : []),
    ],
    ...(initContainerStatuses.length > 0 && { initContainerStatuses }),
    containerStatuses,
  };
}

function containerStatus(pod: Pod, index: number) {
  const { run, startedAt, isReady, stops } = pod;
  const stop = stops.findLast(({ container, restartedAt }) => container === index && restartedAt !== undefined);
  const last = [run?.crash, stop].filter(Boolean).sort((a, b) => b.at - a.at)[0];
  const state = containerState(pod, index);
  return {
    name: `c${index}`,
    ready: isReady,
    started: 'running' in state,
    restartCount: restartCountOf(pod, index),
    ...(startedAt !== undefined && { containerID: `containerd://${containerIdOf(pod, index)}` }),
    state,
    ...(last && { lastState: terminated(last === stop ? 0 : 1, last.startedAt, last.at) }),
  };
}

/** Until the pod's volume is mounted, an init container waits like the others. */
function initStatus({ initAt, startedAt, rerun, app }: Pod) {
  const completed = (end: number) => terminated(0, end - app.spec.initSeconds * 1_000, end);
  const { count, at, endedAt } = rerun?.at === undefined ? { count: 0, at: initAt, endedAt: startedAt } : rerun;
  const lastState = count > 0 && { lastState: completed(startedAt) };
  const status = { name: 'init', ready: endedAt !== undefined, restartCount: count, ...lastState };
  if (status.ready) return { ...status, state: completed(endedAt) };
  return { ...status, state: at ? { running: { startedAt: toTime(at) } } : { waiting: { reason: 'PodInitializing' } } };
}

function containerState(pod: Pod, index: number) {
  const { app, startedAt, run, end } = pod;
  const stop = lastStopOf(pod, index);
  if (run?.restartsAt !== undefined) return { waiting: { reason: 'CrashLoopBackOff' } };
  if (stop?.isNoticed && stop.restartedAt === undefined) return terminated(0, stop.startedAt, stop.at);
  if (startedAt === undefined)
    return { waiting: { reason: app.spec.initSeconds ? 'PodInitializing' : 'ContainerCreating' } };
  // It may also be stopping, or its kubelet cannot report.
  if (end === undefined) return { running: { startedAt: toTime(startOf(pod, index)) } };
  return terminated(end.phase === 'Failed' ? 143 : 0, startedAt, end.at);
}

function terminated(exitCode: number, startedAt: number, at: number) {
  const reason = exitCode === 0 ? 'Completed' : 'Error';
  return { terminated: { exitCode, reason, startedAt: toTime(startedAt), finishedAt: toTime(at) } };
}

export function workloadObject(app: App) {
  const { spec, replicas, annotations } = app;
  const generation = app.revisions.length;
  const metadata = metadataOf(spec.name, { generation, annotations, resourceVersion: `${generation}` });
  if (spec.kind === 'Database') return { metadata, spec: { instances: replicas } };
  const [pods, ready] = [livePods(app), readyCount(app)];
  const updated = pods.filter(({ revision }) => revision === generation - 1).length;
  const counts =
    spec.kind === 'DaemonSet'
      ? {
          desiredNumberScheduled: replicas,
          updatedNumberScheduled: updated,
          numberReady: ready,
          numberAvailable: ready,
        }
      : { replicas: pods.length, updatedReplicas: updated, readyReplicas: ready, availableReplicas: ready };
  return {
    metadata,
    spec: {
      ...(spec.kind !== 'DaemonSet' && { replicas }),
      ...(spec.kind === 'StatefulSet' && {
        podManagementPolicy: isOrdered(spec) ? 'OrderedReady' : 'Parallel',
        ...(hasClaims(app) && { volumeClaimTemplates: [{ metadata: { name: claimVolume(app) } }] }),
      }),
      [spec.kind === 'Deployment' ? 'strategy' : 'updateStrategy']: { type: spec.strategy ?? 'RollingUpdate' },
      minReadySeconds: spec.minReadySeconds,
      selector: selectorOf(app),
      template: templateOf(app, generation - 1),
    },
    status: { observedGeneration: generation, ...counts, ...(spec.kind === 'Deployment' && replicaFailure(app)) },
  };
}

/** A Deployment copies this from its ReplicaSet. The other controllers report a refusal only in events. */
function replicaFailure({ overQuota }: App) {
  if (overQuota === undefined) return undefined;
  const failure = { type: 'ReplicaFailure', status: 'True', reason: 'FailedCreate', message: overQuota.message };
  return { conditions: [{ ...failure, lastTransitionTime: toTime(overQuota.since) }] };
}

export function quotas(site: Site) {
  if (site.room.quota === undefined) return [];
  const [hard, used] = [site.room.quota, quotaUsed(site)].map((size) => ({ 'requests.memory': `${size}Gi` }));
  return [{ metadata: metadataOf('memory'), spec: { hard }, status: { hard, used } }];
}

/** One of the simulator's Nodes, with the memory that it has in this world. */
export function sizedNode(site: Site, node: NodeObject) {
  const capacity = { ...Object(node.status).capacity, memory: `${allocatable(site, node.metadata.name) * 2 ** 20}Ki` };
  return { ...node, status: { ...node.status, capacity, allocatable: capacity } };
}

export function replicaSets(app: App) {
  const { kind, name } = app.spec;
  return (kind === 'Deployment' ? app.revisions : []).map(({ size }, revision) => ({
    metadata: metadataOf(`${name}-r${revision}`, { labels: { app: name }, ...ownedBy(kind, name) }),
    spec: { replicas: size, selector: selectorOf(app), template: templateOf(app, revision) },
    ...(app.overQuota?.revision === revision && { status: replicaFailure(app) }),
  }));
}

export function budgets(app: App) {
  const { budget, spec, pods, replicas } = app;
  if (budget === undefined) return [];
  const status = {
    observedGeneration: 1,
    currentHealthy: readyCount(app),
    desiredHealthy: desiredHealthy(app),
    disruptionsAllowed: Math.max(0, readyCount(app) - desiredHealthy(app)),
    // For a whole minAvailable, Kubernetes counts every pod that the selector matches.
    expectedPods: budget.minAvailable === undefined ? replicas : pods.length + app.finished.length,
  };
  return [
    { metadata: metadataOf(spec.name, { generation: 1 }), spec: { ...budget, selector: selectorOf(app) }, status },
  ];
}

export function claims(app: App) {
  const { spec } = app;
  // A claim beside emptyDirs is attached to no node, so pods that share it can run on several.
  const isShared = spec.claim && spec.kind === 'Deployment' && spec.replicas > 1 && !spec.detachSeconds;
  return Array.from({ length: hasClaims(app) ? spec.replicas : 0 }, (_, slot) => ({
    metadata: metadataOf(`data-${spec.name}-${slot}`),
    spec: { accessModes: [isShared ? 'ReadWriteMany' : 'ReadWriteOnce'], volumeName: `volume-${spec.name}-${slot}` },
    status: { phase: 'Bound' },
  }));
}

export function volumes(app: App) {
  return claims(app).map(({ spec }, slot) => {
    const node = app.disks.get(`${slot}`);
    const nodeSelectorTerms = [{ matchExpressions: [{ key: HOSTNAME, operator: 'In', values: [node] }] }];
    return {
      metadata: metadataOf(spec.volumeName, { namespace: undefined }),
      spec: node === undefined ? {} : { nodeAffinity: { required: { nodeSelectorTerms } } },
    };
  });
}

/** The Lease of the controller manager or the scheduler. In this world, they always lead together. */
export function leaderLease({ world, renewedAt }: Site, name: string) {
  const lead = world.kubernetes.lead();
  const holderIdentity = `${lead.name}_${lead.instance}`;
  return {
    apiVersion: 'coordination.k8s.io/v1',
    kind: 'Lease',
    metadata: metadataOf(name, { namespace: 'kube-system', resourceVersion: `${renewedAt}` }),
    spec: { holderIdentity, leaseDurationSeconds: 15, renewTime: toMicroTime(renewedAt) },
  };
}

export function roles({ spec: { name, hasRole } }: App) {
  const rules = [{ apiGroups: [''], resources: ['services', 'nodes'], verbs: ['list', 'watch'] }];
  return hasRole ? [{ metadata: metadataOf(name, { namespace: undefined }), rules }] : [];
}

export function bindings(app: App) {
  return roles(app).map(({ metadata }) => ({
    metadata,
    roleRef: { kind: 'ClusterRole', name: metadata.name },
    subjects: [{ kind: 'ServiceAccount', name: metadata.name, namespace: NAMESPACE }],
  }));
}
