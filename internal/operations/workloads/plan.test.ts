import { describe, expect, it } from 'vitest';
import { aStatus, startKubeServer } from '../../../test/builders/kube-server.ts';
import { sized } from '../../../test/builders/replicas.ts';
import { anOperation } from '../../../test/builders/rotation.ts';
import { planWorkloads } from './plan.ts';

const CREATED = '2026-01-01T00:00:00Z';
const labels = { app: 'web' };
const DEPLOYMENT = {
  metadata: { namespace: 'apps', name: 'web', generation: 1 },
  spec: {
    replicas: 2,
    selector: { matchLabels: labels },
    template: { metadata: { labels }, spec: { containers: [] } },
  },
  status: { observedGeneration: 1, replicas: 2, updatedReplicas: 2, availableReplicas: 1 },
};

function pod(name, spec, phase, condition) {
  const ownerReferences = [{ apiVersion: 'apps/v1', kind: 'ReplicaSet', name: 'web-1', controller: true }];
  const own = { labels: { ...labels, 'pod-template-hash': '1' }, ownerReferences, creationTimestamp: CREATED };
  const status = { phase, conditions: [{ ...condition, lastTransitionTime: CREATED }] };
  return { metadata: { namespace: 'apps', name, uid: name, ...own }, spec, status };
}

const READY = { type: 'Ready', status: 'True' };
const NODE = { metadata: { name: 'w1' }, spec: {}, status: { conditions: [READY] } };
const LISTS = {
  deployments: [DEPLOYMENT],
  nodes: [NODE],
  pods: [
    pod('web-1-a', { nodeName: 'w1' }, 'Running', READY),
    pod('web-1-b', {}, 'Pending', { type: 'PodScheduled', status: 'False', reason: 'Unschedulable' }),
  ],
};

/** The plan for a Deployment, by default with a ready and a Pending pod. `admit` answers the dry runs. */
async function planOf(admit, lists = LISTS) {
  await using server = await startKubeServer({
    answer: ({ method, path, body }) =>
      method === 'GET' ? { json: { items: lists[path.split('/').at(-1)] ?? [] } } : admit(body),
  });
  const view = { controlPlanes: async () => [], session: { anyKube: (_planes, work) => work(server.client()) } };
  const query = { operation: anOperation({ restartWorkloads: 'Rolling' }), now: Date.parse(CREATED) + 3_600_000 };
  const stale = [{ owner: 'apps/Deployment/web', pods: 2, restartable: true }];
  return await planWorkloads(view, query, ['kubernetes'], stale);
}

const planned = async (admit) => (await planOf(admit)).workloads[0];

describe('a workload in a plan', () => {
  it('goes down if its only ready pod is evicted after a Pending one', async () => {
    expect(await planned(() => ({ json: {} }))).toMatchObject({
      goesDown: true,
      evictedBecause: expect.stringContaining('web-1-b'),
    });
  });

  it('has the same obstacle at every reading if a policy quotes the name of the refused pod', async () => {
    let generated = 0;
    const deny = ({ metadata }) =>
      aStatus(403, 'Forbidden', `Pod/${metadata.name ?? `${metadata.generateName}${generated++}`} is not allowed`);

    const first = await planned(deny);

    expect(first.obstacle).toContain('is not allowed');
    expect(await planned(deny)).toEqual(first);
  });
});

describe("a rollout's extra pod", () => {
  const QUOTA = 'exceeded quota: q, requested: pods=1, used: pods=1, limited: pods=1';

  it.each([
    ['fits', 4, {}, undefined],
    ['may not fit on the node', 5, {}, 'apps/web (full nodes)'],
    ['may not fit in the quota', 4, { refusal: QUOTA }, 'apps/web (full quota)'],
    ['is not needed', 5, { refusal: QUOTA, strategy: { type: 'Recreate' } }, undefined],
  ])('%s', async (_what, size, { refusal, strategy }, named) => {
    const spec = { ...DEPLOYMENT.spec, replicas: 1, strategy, template: { metadata: { labels }, ...sized(size) } };
    const admit = (body) => (refusal && body.kind === 'Pod' ? aStatus(403, 'Forbidden', refusal) : { json: body });

    const { workloads, notes } = await planOf(admit, {
      deployments: [{ ...DEPLOYMENT, spec }],
      nodes: [{ ...NODE, status: { allocatable: { memory: '8Gi', pods: '110' } } }],
      pods: [pod('web-1-a', sized(size, { nodeName: 'w1' }).spec, 'Running', READY)],
    });

    expect(/no room .*?: (.*?\))/.exec(notes.map(({ text }) => text).join())?.[1]).toBe(named);
    expect(workloads).toMatchObject([{ batches: 1 }]);
  });
});
