import { KubeError, selects } from '../../pkg/kube/index.ts';
import { aMeta, aNode, aPod, aWorkload } from './kube-objects.ts';
import { ago } from './rotation.ts';

const LONG_AGO = '2020-01-01T00:00:00Z';

const STATES = {
  R: { conditions: [{ type: 'Ready', status: 'True' }] },
  u: { conditions: [{ type: 'Ready', status: 'False', lastTransitionTime: LONG_AGO }] },
  c: {
    conditions: [{ type: 'Ready', status: 'True' }],
    containerStatuses: [{ restartCount: 30, state: { running: { startedAt: ago(5) } } }],
  },
  s: { conditions: [{ type: 'Ready', status: 'False', lastTransitionTime: ago(5) }] },
  p: { phase: 'Pending', conditions: [{ type: 'PodScheduled', status: 'False' }] },
  F: { phase: 'Failed' },
};

/**
 * A StatefulSet and its pods. Each word of `layout` is a state and the number of a control plane, as in `R1 u2 p -`:
 * ready, unready, between two crashes, starting, pending, failed (`F`), or missing.
 */
export function replicasOf(
  name: string,
  layout: string,
  { owner = {}, spec = {}, labels = {}, policy = 'Parallel' } = {},
) {
  const words = layout.split(' ');
  const pods = words.flatMap(([state, node], index) =>
    state === '-'
      ? []
      : aPod(`${name}-${index}`, {
          owner: { apiVersion: 'apps/v1', kind: 'StatefulSet', name, ...owner },
          metadata: {
            labels: { name, index: String(index), ...labels },
            creationTimestamp: state === 's' ? ago(5) : LONG_AGO,
          },
          spec: { nodeName: node && `cp${node}`, volumes: [], ...(typeof spec === 'function' ? spec(index) : spec) },
          status: STATES[state],
        }),
  );
  const replicas = words.filter(([state]) => state !== 'F').length;
  return { pods, statefulsets: [aWorkload(name, { spec: { replicas, podManagementPolicy: policy } })] };
}

/** The options for pods that request this many GiB. Each Node of `clientOf` has 8. */
export function sized(size: number, spec = {}) {
  return { spec: { containers: [{ resources: { requests: { memory: `${size}Gi` } } }], ...spec } };
}

/** A budget for the pods with these labels. */
export function budgetFor(matchLabels, minAvailable: number, expectedPods: number) {
  const metadata = aMeta(matchLabels.name, { namespace: 'default' });
  const status = { desiredHealthy: minAvailable, expectedPods };
  return { poddisruptionbudgets: [{ metadata, spec: { minAvailable, selector: { matchLabels } }, status }] };
}

/** Refuses the eviction of a ready pod that a budget needs, and that of a pod with the label `guarded`. */
function askToEvict(pod, all): object {
  const isReady = ({ status }) => status.conditions?.some((each) => each.type === 'Ready' && each.status === 'True');
  const refusal = { server: 'cp1', doing: 'evict', found: 'denied' };
  if (pod.metadata.labels.guarded) throw new KubeError({ ...refusal, kind: 'forbidden', status: 403 });
  const budget = all('poddisruptionbudgets').find(({ spec }) => selects(spec.selector, pod.metadata.labels));
  const others = all('pods').filter((each) => each !== pod && selects(budget?.spec.selector, each.metadata.labels));
  if (!budget || pod.status.phase === 'Pending' || others.filter(isReady).length >= budget.status.desiredHealthy)
    return {};
  const causes = [{ reason: 'DisruptionBudget', message: `The disruption budget ${budget.metadata.name} needs more` }];
  throw new KubeError({ ...refusal, kind: 'too-many-requests', status: 429, causes });
}

/** A client that reads three Nodes and these objects, which are listed by the plural of their kind. */
export function clientOf(...parts) {
  const status = { allocatable: { memory: '8Gi', pods: '110' } };
  const nodes = ['cp1', 'cp2', 'cp3'].map((name) => aNode(name, { metadata: { labels: { host: name } }, status }));
  const all = (plural) => [{ nodes }, ...parts].flatMap((part) => part[plural] ?? []);
  async function request({ path, query }) {
    const [plural, name, verb] = path.replace(/^.*\/v1\w*\/(namespaces\/\w+\/)?/, '').split('/');
    const node = query?.fieldSelector?.split('=')[1];
    if (name === undefined)
      return { items: all(plural).filter(({ spec }) => node === undefined || (spec.nodeName ?? '') === node) };
    const found = all(plural).find(({ metadata }) => metadata.name === name);
    if (found !== undefined) return verb === 'eviction' ? askToEvict(found, all) : found;
    throw new KubeError({ kind: 'not-found', status: 404, server: 'cp1', doing: path, found: '' });
  }
  return { request };
}
