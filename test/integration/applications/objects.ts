// Copies the world's nodes, volumes and workloads to the real cluster.
import { expect } from 'vitest';
import type { KubeObject, NodeObject, PodObject, WorkloadObject } from '../../../pkg/kube/index.ts';
import { NAMESPACE, type Site } from '../../simulation/applications/world/model.ts';
import { type Api, BUDGETS, CLAIMS, NODES, PODS, VOLUMES } from './apis.ts';

/** Holds a new pod back from the scheduler until the world has placed its twin. */
export const GATE = { schedulingGates: [{ name: 'test.ichor.dev/twin' }] };

const SIZE = { storage: '1Gi' };
const CLAIM = { accessModes: ['ReadWriteOnce'], resources: { requests: SIZE }, storageClassName: '' };

/** The prefix of the taints that kube-controller-manager derives from a Node's state. */
const DERIVED = 'node.kubernetes.io/';

type WithSpec = KubeObject & { readonly spec: Readonly<Record<string, unknown>> };

export async function createObjects(world: Api, real: Api): Promise<void> {
  await real.send('POST', '/api/v1/namespaces', { metadata: { name: NAMESPACE } });
  for (const { metadata, spec } of await world.list<NodeObject>(NODES)) {
    const taints = spec.taints?.filter(({ key }) => !key.startsWith(DERIVED));
    await real.send('POST', NODES, { metadata: { name: metadata.name, labels: metadata.labels }, spec: { taints } });
  }
  for (const { metadata, spec } of await world.list<WithSpec>(CLAIMS)) {
    const claimRef = { namespace: NAMESPACE, name: metadata.name };
    const volume = { accessModes: CLAIM.accessModes, capacity: SIZE, hostPath: { path: '/unused' }, claimRef };
    await real.send('POST', VOLUMES, { metadata: { name: spec.volumeName }, spec: volume });
    await real.send('POST', CLAIMS, { metadata: claimRef, spec: { ...CLAIM, ...spec } });
  }
  // A pod that the scheduler meets before its claim is bound may wait minutes for another try.
  const unbound = async () => (await real.list(CLAIMS)).filter((claim) => Object(claim).status.phase !== 'Bound');
  await expect.poll(unbound).toEqual([]);
  for (const { metadata, spec } of await world.list<WithSpec>(BUDGETS))
    await real.send('POST', BUDGETS, { metadata: { name: metadata.name }, spec });
  const pods = await world.list<PodObject>(PODS);
  for (const [name, value] of new Map(pods.map(({ spec }) => [spec.priorityClassName, spec.priority])))
    if (name) await real.send('POST', '/apis/scheduling.k8s.io/v1/priorityclasses', { metadata: { name }, value });
  for (const plural of ['deployments', 'statefulsets', 'daemonsets']) {
    const path = `/apis/apps/v1/namespaces/${NAMESPACE}/${plural}`;
    for (const { metadata, spec } of await world.list<WorkloadObject>(path)) {
      // A DaemonSet leaves the scheduler no choice.
      const template = { ...spec.template, spec: { ...spec.template.spec, ...(plural !== 'daemonsets' && GATE) } };
      const volumeClaimTemplates = spec.volumeClaimTemplates?.map((each) => ({ ...each, spec: CLAIM }));
      await real.send('POST', path, {
        metadata: { name: metadata.name },
        spec: { ...spec, template, volumeClaimTemplates },
      });
    }
  }
}

/** Gives each local volume the node that the world has chosen for it. */
export async function copyVolumes(world: Api, real: Api): Promise<void> {
  const unbound = (await real.list<WithSpec>(VOLUMES)).filter(({ spec }) => spec.nodeAffinity === undefined);
  for (const { metadata, spec } of await world.list<WithSpec>(VOLUMES)) {
    if (spec.nodeAffinity !== undefined && unbound.some((each) => each.metadata.name === metadata.name))
      await real.send('PATCH', `${VOLUMES}/${metadata.name}`, { spec: { nodeAffinity: spec.nodeAffinity } });
  }
}

const readinessOf = ({ status }: NodeObject) => status?.conditions?.find(({ type }) => type === 'Ready')?.status;

/** The taints that a Node's cordon and readiness lead to. */
function taintsFor(node: NodeObject): string[] {
  const ofReadiness = { True: [], False: ['not-ready'], Unknown: ['unreachable'] }[readinessOf(node)];
  return [...ofReadiness, ...(node.spec.unschedulable ? ['unschedulable'] : [])].map((name) => DERIVED + name);
}

function taintsOn({ spec: { taints = [] } }: NodeObject): string[] {
  return taints.flatMap(({ key, effect }) => (key.startsWith(DERIVED) && effect === 'NoSchedule' ? key : [])).sort();
}

/** The world's Nodes as their kubelets report them. One that shuts down says that it is not ready. */
export async function reportedNodes(site: Site, world: Api): Promise<NodeObject[]> {
  const conditions = [{ type: 'Ready', status: 'False' }] as const;
  return (await world.list<NodeObject>(NODES)).map((node) =>
    site.world.find(node.metadata.name)?.isUp ? node : { ...node, status: { ...node.status, conditions } },
  );
}

export const nodeText = (node: NodeObject): string =>
  `node ${node.metadata.name}: ${taintsFor(node).join(', ') || 'schedulable'}`;

/** Copies cordons and readiness, and waits for the taints, because the scheduler looks only at those. */
export async function copyNodes(nodes: readonly NodeObject[], real: Api): Promise<void> {
  for (const node of nodes) {
    const path = `${NODES}/${node.metadata.name}`;
    await real.send('PATCH', `${path}/status`, { status: node.status });
    await real.send('PATCH', path, { spec: { unschedulable: node.spec.unschedulable ?? null } });
    await expect.poll(async () => taintsOn(Object(await real.send('GET', path)))).toEqual(taintsFor(node));
  }
}
