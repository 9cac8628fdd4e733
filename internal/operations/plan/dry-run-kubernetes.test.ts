import { expect, it } from 'vitest';
import { CA_TARGETS } from '../../../api/v1alpha1/index.ts';
import { aMeta, aNode, aPod, aWorkload } from '../../../test/builders/kube-objects.ts';
import { type Answer, aStatus, type SeenRequest, startKubeServer } from '../../../test/builders/kube-server.ts';
import { anObservation } from '../../../test/builders/rotation.ts';
import type { ListedMachine } from '../../engine/index.ts';
import { checkKubernetes, type KubeDryRunOptions, kubeDryRunText } from './dry-run-kubernetes.ts';

const NOW = Date.parse('2026-11-30T12:00:00Z');
const WEB = { apiVersion: 'apps/v1', kind: 'ReplicaSet', name: 'web-1' };
const PLANES = ['cp1', 'cp2'].map((name) => ({ name, address: '127.0.0.1', role: 'controlplane' }));
const plan = {
  podsToRestart: [
    { owner: 'default/Deployment/web', pods: ['web-1-a'], restartable: true },
    { owner: 'default/Deployment/paused', pods: ['paused-1-a'], restartable: true },
    { owner: 'default/Job/once', pods: ['once-1'], restartable: false },
  ],
};

/**
 * A fake API server with two control planes. The first has pods, one of them under a disruption budget. The second is
 * cordoned, and a webhook rejects changes to it.
 */
function answer({ method, path, query, body }: SeenRequest, names: string[]): Answer {
  if (method !== 'GET' && query.get('dryRun') !== 'All') throw new Error(`${method} ${path} is no dry run`);
  if (path.endsWith('/web-1-a/eviction')) {
    const message = 'The disruption budget web-pdb needs 2 healthy pods and has 2 currently';
    return aStatus(429, 'TooManyRequests', 'Cannot evict', { causes: [{ reason: 'DisruptionBudget', message }] });
  }
  if (path.endsWith('/guarded/eviction'))
    return aStatus(403, 'Forbidden', 'admission webhook "guard" denied the request');
  if (path.endsWith('/web-1-b/eviction')) return { status: 201, json: { kind: 'Status', status: 'Success' } };
  if (path === '/api/v1/pods') {
    const status = { conditions: [{ type: 'Ready', status: 'True' }] };
    const pods = names.map((name) => aPod(name, { owner: WEB, status }));
    return { json: { items: query.get('fieldSelector') === 'spec.nodeName=cp1' ? pods : [] } };
  }
  if (path === '/apis/apps/v1/deployments')
    return { json: { items: [aWorkload('web'), aWorkload('paused', { spec: { paused: true } })] } };
  if (method === 'PATCH') return { json: body };
  if (path === '/api/v1/nodes/cp1') return { json: aNode('cp1') };
  if (path === '/api/v1/nodes/cp2') return { json: aNode('cp2', { spec: { unschedulable: true } }) };
  if (method === 'DELETE') return aStatus(403, 'Forbidden', 'admission webhook "guard" denied the request: not now');
  return { json: { metadata: aMeta('extension-apiserver-authentication', { uid: 'uid-1' }), data: {} } };
}

async function check(request: KubeDryRunOptions['request'], spec = {}, pods = ['web-1-a', 'web-1-b']) {
  await using server = await startKubeServer({ answer: (seen) => answer(seen, pods) });
  const { operation: usual } = anObservation({});
  const operation = { ...usual, spec: { ...usual.spec, ...spec } };
  const client = server.client();
  const session = { anyKube: (_planes: unknown, work: (of: typeof client) => unknown) => work(client) };
  const view = {
    session,
    controlPlanes: async () => PLANES as ListedMachine[],
  } as unknown as KubeDryRunOptions['view'];
  const results = await checkKubernetes({ view, request, plan, operation, now: NOW });
  return {
    lines: results.map(kubeDryRunText),
    blocks: results.filter(({ blocks }) => blocks).map(({ change }) => change),
    changes: server.seen.filter(({ method }) => method !== 'GET').length,
  };
}

it('dry-runs each Kubernetes API write of a rotation, and reports what would block the write', async () => {
  const { lines, changes } = await check({ targets: CA_TARGETS, restartWorkloads: 'Rolling' });

  expect(lines).toEqual([
    'cp1: can be cordoned',
    'cp1: drain: default/web-1-a is held by PodDisruptionBudget web-pdb: The disruption budget web-pdb needs 2 healthy pods and has 2 currently',
    'cp2: cordon: already cordoned; it stays cordoned after its reboot',
    'cp2: can be drained',
    expect.stringMatching(
      /^kube-system\/extension-apiserver-authentication: reset-authentication: .*admission webhook "guard" denied the request: not now$/,
    ),
    'default/Deployment/web: can be restarted',
    'default/Deployment/paused: restart-workload: its rollouts are paused',
  ]);
  expect(changes).toBe(5);
});

it('dry-runs only the changes that the selected targets need', async () => {
  expect(await check({ targets: ['talos'], restartWorkloads: 'Never' })).toEqual({ lines: [], blocks: [], changes: 0 });
  expect((await check({ targets: ['kubernetes'], restartWorkloads: 'Never' })).lines).toEqual([
    expect.stringMatching(/^kube-system\/extension-apiserver-authentication: reset-authentication: /),
  ]);
});

it.each([
  ['a rotation', {}, ['drain', 'reset-authentication', 'restart-workload']],
  ['a leak response', { rotation: { compromised: true } }, ['reset-authentication']],
])('says which findings would block %s, and a cordon that exists is none', async (_, spec, expected) => {
  const { blocks } = await check({ targets: CA_TARGETS, restartWorkloads: 'Rolling' }, spec, ['guarded']);

  expect(blocks).toEqual(expected);
});
