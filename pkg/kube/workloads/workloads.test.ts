import { describe, expect, it } from 'vitest';
import { aMeta, aWorkload } from '../../../test/builders/kube-objects.ts';
import { aStatus, startKubeServer } from '../../../test/builders/kube-server.ts';
import {
  coveringBudgets,
  readWorkload,
  restartAskedAt,
  restartWorkload,
  rolloutState,
  selects,
  whyNotRestartable,
} from '../index.ts';

it('does not restart a StatefulSet whose rollouts stop at a partition', () => {
  const partitioned = (partition) => aWorkload('db', { spec: { updateStrategy: { rollingUpdate: { partition } } } });
  expect([0, 2].map(partitioned).map(whyNotRestartable)).toEqual([undefined, 'its rollouts stop at partition 2']);
});

describe('a rollout', () => {
  it('is done when every pod is updated and available', () => {
    expect(rolloutState('Deployment', aWorkload('web'))).toEqual({ done: true });
  });

  it.each([
    [{ observedGeneration: 1 }, 'its controller has not seen the change yet'],
    [{ updatedReplicas: 1 }, '1 of 3 pods are new'],
    [{ replicas: 4 }, '1 old pods are still there'],
    [{ availableReplicas: 2 }, '2 of 3 new pods are available'],
  ])('is not done while pods are outdated or unavailable, or the status is stale (%j)', (status, message) => {
    expect(rolloutState('Deployment', aWorkload('web', { status }))).toEqual({ done: false, message });
  });

  it('of a DaemonSet is measured against desiredNumberScheduled', () => {
    const status = { desiredNumberScheduled: 4, updatedNumberScheduled: 4, numberAvailable: 3 };

    expect(rolloutState('DaemonSet', aWorkload('agent', { spec: { replicas: undefined }, status }))).toEqual({
      done: false,
      message: '3 of 4 new pods are available',
    });
  });

  it('has a restart time only if the restartedAt annotation holds a valid timestamp', () => {
    const annotations = { 'kubectl.kubernetes.io/restartedAt': '2026-11-05T12:00:00Z' };

    expect(restartAskedAt(aWorkload('web', { spec: { template: { metadata: { annotations } } } }))).toBe(
      Date.UTC(2026, 10, 5, 12),
    );
    expect(restartAskedAt(aWorkload('web'))).toBeUndefined();
    const odd = { 'kubectl.kubernetes.io/restartedAt': 'yesterday' };
    expect(
      restartAskedAt(aWorkload('web', { spec: { template: { metadata: { annotations: odd } } } })),
    ).toBeUndefined();
  });

  it('of a workload without pods is done', () => {
    const none = { replicas: 0, updatedReplicas: 0, availableReplicas: 0 };

    expect(rolloutState('Deployment', aWorkload('web', { spec: { replicas: 0 }, status: none }))).toEqual({
      done: true,
    });
  });

  it.each([
    [{ paused: true }, 'its rollouts are paused'],
    [{ updateStrategy: { type: 'OnDelete' } }, 'its update strategy is OnDelete'],
    [{ updateStrategy: { type: 'RollingUpdate' } }, undefined],
  ])('cannot restart pods if it is paused or uses OnDelete (spec %j, reason: %s)', (spec, message) => {
    expect(whyNotRestartable(aWorkload('web', { spec }))).toBe(message);
  });
});

describe('a label selector', () => {
  const labels = { app: 'web', tier: 'front' };

  it.each([
    [undefined, false],
    [null, false],
    [{}, true],
    [{ matchLabels: { app: 'web' } }, true],
    [{ matchLabels: { app: 'web', tier: 'back' } }, false],
    [{ matchExpressions: [{ key: 'tier', operator: 'In', values: ['front', 'back'] }] }, true],
    [{ matchExpressions: [{ key: 'tier', operator: 'NotIn', values: ['front'] }] }, false],
    [{ matchExpressions: [{ key: 'zone', operator: 'NotIn', values: ['a'] }] }, true],
    [{ matchExpressions: [{ key: 'zone', operator: 'Exists' }] }, false],
    [{ matchExpressions: [{ key: 'zone', operator: 'DoesNotExist' }] }, true],
    [{ matchLabels: { app: 'web' }, matchExpressions: [{ key: 'zone', operator: 'Exists' }] }, false],
  ] as const)('matches a pod only if its labels meet every requirement (%j: %s)', (selector, picked) => {
    expect(selects(selector, labels)).toBe(picked);
  });
});

describe('restarting a workload', () => {
  it.each([
    ['Deployment', 'deployments'],
    ['StatefulSet', 'statefulsets'],
    ['DaemonSet', 'daemonsets'],
  ] as const)('sets the restartedAt annotation of kubectl on the pod template of a %s', async (kind, plural) => {
    await using server = await startKubeServer({
      answer: ({ body }) => ({ json: { ...aWorkload('web'), ...(body as object) } }),
    });

    await restartWorkload(server.client(), { kind, namespace: 'default', name: 'web' }, Date.UTC(2026, 10, 5, 12));

    expect(server.seen).toMatchObject([
      {
        method: 'PATCH',
        path: `/apis/apps/v1/namespaces/default/${plural}/web`,
        headers: { 'content-type': 'application/merge-patch+json' },
        body: {
          spec: {
            template: { metadata: { annotations: { 'kubectl.kubernetes.io/restartedAt': '2026-11-05T12:00:00Z' } } },
          },
        },
      },
    ]);
  });

  it('fails with not-found if the workload does not exist', async () => {
    const gone = aStatus(404, 'NotFound', 'deployments.apps "web" not found', { name: 'web' });
    await using server = await startKubeServer({ answer: () => gone });
    const client = server.client();
    const web = { kind: 'Deployment', namespace: 'default', name: 'web' } as const;

    await expect(readWorkload(client, web)).rejects.toMatchObject({ kind: 'not-found' });
    await expect(restartWorkload(client, web, 0)).rejects.toMatchObject({ kind: 'not-found' });
  });
});

/** A PodDisruptionBudget that selects the pods labelled app=web. */
function aBudget(name: string, disruptionsAllowed: number, overrides: { metadata?: object; status?: undefined } = {}) {
  return {
    metadata: aMeta(name, { generation: 1, ...overrides.metadata }),
    spec: { selector: { matchLabels: { app: 'web' } } },
    status: { disruptionsAllowed, currentHealthy: 2, desiredHealthy: 2, observedGeneration: 1 },
    ...('status' in overrides ? { status: overrides.status } : {}),
  };
}

async function heldBy(workload: string, budgets: readonly object[]) {
  await using server = await startKubeServer({ answer: () => ({ json: { items: budgets } }) });
  const budget = (await coveringBudgets(server.client(), 'default', aWorkload(workload))).find(
    (each) => each.exhausted,
  );
  return { budget, asked: server.seen.map(({ path }) => path) };
}

describe('PodDisruptionBudgets', () => {
  it('do not block a workload restart if every budget allows a disruption', async () => {
    expect(await heldBy('web', [aBudget('web-pdb', 1)])).toEqual({
      budget: undefined,
      asked: ['/apis/policy/v1/namespaces/default/poddisruptionbudgets'],
    });
  });

  it('block a workload restart if any budget allows no disruption, and that budget is reported with its pod counts', async () => {
    const { budget } = await heldBy('web', [aBudget('lenient', 1), aBudget('web-pdb', 0)]);

    expect(budget).toEqual({ name: 'web-pdb', exhausted: 'it needs 2 healthy pods and has 2' });
  });

  it('do not block the restart of a workload whose pods they do not select', async () => {
    expect((await heldBy('api', [aBudget('web-pdb', 0)])).budget).toBeUndefined();
  });

  it.each([
    ['is from an older generation', aBudget('web-pdb', 1, { metadata: { generation: 2 } })],
    ['is missing', aBudget('web-pdb', 1, { status: undefined })],
  ])('block a workload restart if the budget status is not up to date (it %s)', async (_what, budget) => {
    expect((await heldBy('web', [budget])).budget).toEqual({
      name: 'web-pdb',
      exhausted: 'its status is not up to date',
    });
  });
});
