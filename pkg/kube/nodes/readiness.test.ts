import { expect, it } from 'vitest';
import { aPod } from '../../../test/builders/kube-objects.ts';
import { KubeError } from '../transport/errors.ts';
import { createMemberReader } from '../workloads/members.ts';
import { readOutages, readReadiness } from './readiness.ts';

const SET = { apiVersion: 'apps/v1', kind: 'StatefulSet', name: 'db' };
const CLUSTER = { apiVersion: 'example.com/v1', kind: 'Cluster', name: 'db' };

/** A cluster with a pod on cp1, cp2 and cp3, each ready (R), unready (u) or missing (-). Other objects go by name. */
function cluster(states: string, owner, objects = {}, spec = {}, containerStatuses = []) {
  const pods = states.split('').flatMap((state, n) => {
    const status = { containerStatuses, conditions: [{ type: 'Ready', status: state === 'R' ? 'True' : 'False' }] };
    return state === '-' ? [] : aPod(`db-${n}`, { owner, spec: { nodeName: `cp${n + 1}`, ...spec }, status });
  });
  async function request({ path }) {
    const found = { pods: { items: pods }, ...objects }[path.split('/').at(-1)];
    if (found === undefined)
      throw new KubeError({ kind: 'not-found', status: 404, server: 'cp1', doing: path, found: '' });
    if (found instanceof Error) throw found;
    return found;
  }
  return { request };
}

const servingOf = async (client) => (await readReadiness(client, 'cp1', createMemberReader(client))).serving;

it.each([
  ['a bare pod', cluster('R', undefined)],
  ['a Job', cluster('R', { apiVersion: 'batch/v1', kind: 'Job', name: 'db' })],
  ["an operator's pod that runs to completion", cluster('R', CLUSTER, {}, { restartPolicy: 'Never' })],
  ['a pod that was not ready', cluster('uRR', SET)],
])('a reboot does not wait for %s', async (_what, client) => {
  expect(await servingOf(client)).toEqual([]);
});

it.each([
  ['RRR', 'uRR', 3, [], 1],
  ['RRR', '-RR', 3, [], 1],
  ['RRR', 'RRR', 5, [], 0],
  ['RRR', 'RR-', 2, [], 0],
  ['RRR', '---', undefined, [], 0],
  ['RRu', 'RRu', 3, [], 0],
  ['RRu', 'uRR', 3, [], 0],
  ['Ru', 'uR', 2, [], 0],
  ['RRu', 'uRu', 3, [], 1],
  ['RRR', 'RRu', 3, ['cp3'], 0],
])(
  'pods that went from %s to %s, at a scale of %s and without %o, are %d outages',
  async (from, to, replicas, excluded, count) => {
    const after = cluster(to, SET, { db: replicas && { spec: { replicas } } });
    expect(await readOutages(after, await servingOf(cluster(from, SET)), { excluded })).toHaveLength(count);
  },
);

it.each([
  ['has just restarted after a short run', 5, 3, false],
  ['has not yet outlasted its last run', 100, 90, false],
  ['has outlasted it by a minute', 70, 3, true],
  ['has just restarted after a day', 5, 86_400, true],
  ['has not outlasted the back-off of its long crash loop', 70, 3, false, 900],
])(
  'the baseline and the recovery agree on a container that %s',
  async (_what, runningFor, ranFor, isReady, restartCount = 2) => {
    const now = Date.UTC(2026, 0, 1);
    const ago = (seconds) => new Date(now - seconds * 1_000).toISOString();
    const lastState = { terminated: { startedAt: ago(400 + ranFor), finishedAt: ago(400) } };
    const container = { name: 'main', restartCount, state: { running: { startedAt: ago(runningFor) } }, lastState };
    const client = cluster('R', SET, { db: { spec: { replicas: 1 } } }, {}, [container]);

    const { serving } = await readReadiness(client, 'cp1', createMemberReader(client), now);
    const outages = await readOutages(client, [{ owner: 'default/StatefulSet/db', ready: 1 }], { now });

    expect([serving.length, outages.length]).toEqual(isReady ? [1, 0] : [0, 1]);
  },
);

const plain = { resources: [{ name: 'clusters', kind: 'Cluster', namespaced: true }] };
const scalable = { resources: [...plain.resources, { name: 'clusters/scale', kind: 'Scale' }] };

it.each([
  ['still wants it', { v1: scalable, scale: { spec: { replicas: 3 } } }, 1],
  ['was scaled down', { v1: scalable, scale: { spec: { replicas: 2 } } }, 0],
  [
    'omits its replicas',
    { v1: scalable, scale: new KubeError({ kind: 'server-error', status: 500, server: 'cp1', doing: '', found: '' }) },
    1,
  ],
  ['has no scale', { v1: plain, db: {} }, 1],
  ['was deleted', { v1: plain }, 0],
])('a missing pod is judged by its custom resource, which %s', async (_what, objects, count) => {
  const before = await servingOf(cluster('RRR', CLUSTER));
  expect(await readOutages(cluster('-RR', CLUSTER, objects), before)).toHaveLength(count);
});
