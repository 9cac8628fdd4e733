import { isDeepStrictEqual } from 'node:util';
import { reachesEtcd } from '../../../../internal/simulator/index.ts';
import { NODES } from '../../../../internal/simulator/kube/nodes.ts';
import { PODS } from '../../../../internal/simulator/kube/pods.ts';
import { resourceAt } from '../../../../internal/simulator/kube/registry.ts';
import { apiVersionOf, conflict, type Resource } from '../../../../internal/simulator/kube/resource.ts';
import { isDryRun } from '../../../../internal/simulator/kube/verbs.ts';
import { plainView } from '../../../../internal/simulator/kube/view.ts';
import {
  type ApiReply,
  type ApiRequest,
  answer,
  answerRoute,
  failure,
} from '../../../../internal/simulator/kube-api.ts';
import { budgetAllows } from '../../../../internal/simulator/workloads.ts';
import type { KubeObject, NodeObject, WorkloadObject } from '../../../../pkg/kube/index.ts';
import { deletePod } from './kubelet.ts';
import { type App, desiredHealthy, type Pod, processOf, readyCount, type Site } from './model.ts';
import * as objects from './objects.ts';

const PATH = /^\/(?:api|apis\/([^/]+))\/v1(?:\/namespaces\/([^/]+))?\/([^/]+)(?:\/([^/]+))?(?:\/([^/]+))?$/;
const LEADERS = ['kube-controller-manager', 'kube-scheduler'];
const RBAC = 'rbac.authorization.k8s.io';

export const WEBHOOK = 'evictions.example.com';

/** The simulator's API server, with the applications' objects added. */
export function createApi(site: Site): typeof answer {
  const resources = [
    nodeResource(site),
    podResource(site),
    { ...extended(site, '', 'ResourceQuota', () => []), list: () => objects.quotas(site) },
    ...['Deployment', 'StatefulSet', 'DaemonSet'].map((kind) => workloadResource(site, 'apps', kind)),
    workloadResource(site, objects.OPERATOR_GROUP, 'Database'),
    extended(site, 'apps', 'ReplicaSet', objects.replicaSets),
    extended(site, 'policy', 'PodDisruptionBudget', objects.budgets),
    extended(site, '', 'PersistentVolumeClaim', objects.claims),
    { ...extended(site, '', 'PersistentVolume', objects.volumes), namespaced: false },
    { ...extended(site, RBAC, 'ClusterRole', objects.roles), namespaced: false },
    extended(site, RBAC, 'ClusterRoleBinding', objects.bindings),
    extended(site, RBAC, 'Role', () => []),
  ];
  return (world, machine, request) => {
    if (request.path === `/apis/${objects.OPERATOR_GROUP}/v1`)
      return { status: 200, body: { resources: [{ name: 'databases', kind: 'Database', namespaced: true }] } };
    if (request.path === '/metrics' && reachesEtcd(world, machine)) {
      const stale = `serviceaccount_stale_tokens_total ${site.staleUses.get(processOf(machine)) ?? 0}\n`;
      return { status: 200, body: answer(world, machine, request).body + stale };
    }
    const [, group = '', namespace, plural, name, subresource] = PATH.exec(request.path) ?? [];
    if (plural === 'leases' && LEADERS.includes(name) && reachesEtcd(world, machine))
      return { status: 200, body: objects.leaderLease(site, name) };
    const resource = resources.find((each) => each.group === group && each.plural === plural);
    if (resource === undefined || !reachesEtcd(world, machine)) return answer(world, machine, request);
    return answerRoute(world, plainView(world), request, { resource, namespace, name, subresource });
  };
}

function extended({ apps }: Site, group: string, kind: string, objectsOf: (app: App) => KubeObject[]): Resource {
  const singular = kind.toLowerCase();
  const names = { group, version: 'v1', kind, singular, plural: `${singular}s`, shortNames: [] };
  const base = resourceAt(apiVersionOf(names), names.plural);
  return {
    ...(base ?? { ...names, namespaced: true, columns: [] }),
    list: (world) => [...(base?.list(world) ?? []), ...apps.filter(({ isDeleted }) => !isDeleted).flatMap(objectsOf)],
  };
}

function nodeResource(site: Site): Resource {
  const sized = (node?: KubeObject): KubeObject | undefined => node && objects.sizedNode(site, node as NodeObject);
  return {
    ...NODES,
    list: (world) => NODES.list(world).map(sized),
    find: (world, name) => sized(NODES.find(world, name)),
  };
}

function workloadResource(site: Site, group: string, kind: string): Resource {
  const base = extended(site, group, kind, (app) => (app.spec.kind === kind ? [objects.workloadObject(app)] : []));
  return {
    ...base,
    update(world, write) {
      const { metadata, spec } = write.after as WorkloadObject;
      const app = site.apps.find((each) => each.spec.name === metadata.name);
      if (app === undefined) return base.update?.(world, write);
      const annotations = spec.template.metadata?.annotations ?? {};
      app.annotations = metadata.annotations ?? {};
      if (!isDeepStrictEqual(annotations, app.revisions.at(-1)?.annotations))
        app.revisions.push({ annotations, size: 0 });
      return undefined;
    },
  };
}

const allPods = ({ pods, finished }: App): Pod[] => [...pods, ...finished];

function podResource(site: Site): Resource {
  const find = ({ metadata }: KubeObject): Pod | undefined =>
    site.apps.flatMap(allPods).find(({ uid }) => uid === metadata.uid);
  const { eviction } = PODS.subresources;
  return {
    ...extended(site, '', 'Pod', (app) => allPods(app).map(objects.podObject)),
    update(world, write) {
      const pod = find(write.before);
      if (pod === undefined) return PODS.update?.(world, write);
      pod.annotations = write.after.metadata.annotations ?? {};
      return undefined;
    },
    remove(world, removal) {
      const pod = find(removal.object);
      if (pod === undefined) return PODS.remove?.(world, removal);
      deletePod(site, pod, 'deletion');
      return undefined;
    },
    subresources: {
      eviction: {
        ...eviction,
        serve(world, object, request) {
          const pod = find(object);
          return pod === undefined ? eviction.serve(world, object, request) : evict(site, pod, request);
        },
      },
    },
  };
}

function evict(site: Site, pod: Pod, request: ApiRequest): ApiReply {
  if (denialOf(pod)) return refuse(site, pod, request);
  const { deleteOptions = {} } = Object(request.body);
  if ((deleteOptions.preconditions?.uid ?? pod.uid) !== pod.uid)
    return conflict(PODS, pod.name, 'the UID in the precondition does not match the UID in record');
  const [ready, desired] = [readyCount(pod.app), desiredHealthy(pod.app)];
  // No budget is asked about a pod that is pending, terminating or finished.
  const isRunning = pod.startedAt !== undefined && pod.deletedAt === undefined && !pod.end;
  if (pod.app.budget && isRunning && !budgetAllows({ healthy: ready, wanted: desired }, pod.isReady)) {
    const message = `The disruption budget ${pod.app.spec.name} needs ${desired} healthy pods and has ${ready} currently`;
    return failure(429, 'TooManyRequests', "Cannot evict pod as it would violate the pod's disruption budget.", {
      causes: [{ reason: 'DisruptionBudget', message }],
    });
  }
  if (!isDryRun(request)) {
    pod.isEvicted ||= pod.deletedAt === undefined;
    deletePod(site, pod, 'eviction');
  }
  return { status: 201, body: { kind: 'Status', status: 'Success', code: 201 } };
}

/** What the webhook answers, if it refuses this pod's eviction. */
export function denialOf({ app: { webhook }, run }: Pod): { code: number; message: string } | undefined {
  const message = webhook?.movesInSeconds ? 'the eviction has started a migration' : 'this pod cannot be moved';
  return webhook && run && { code: webhook.code, message };
}

/** Admission comes before the budget, and sees dry runs too. The server adds neither a reason nor details. */
function refuse({ world }: Site, pod: Pod, request: ApiRequest): ApiReply {
  const { movesInSeconds } = pod.app.webhook;
  if (movesInSeconds && !isDryRun(request)) pod.movesAt ??= world.clock.now() + movesInSeconds * 1_000;
  const { code, message } = denialOf(pod);
  return failure(code, undefined, `admission webhook "${WEBHOOK}" denied the request: ${message}`);
}
