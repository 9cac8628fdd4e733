import { readFileSync } from 'node:fs';
import { gunzipSync } from 'node:zlib';
import { expect, it } from 'vitest';
import { traitsOf } from '../../../pkg/kube/workloads/pod-traits.ts';
import { aPod } from '../../../test/builders/kube-objects.ts';
import { anOperation } from '../../../test/builders/rotation.ts';
import { outcomeOf } from '../../rotation/outcomes/outcome.ts';
import { Callers } from './callers.ts';
import { readWorkloadStates } from './states.ts';

// The requests of real programs on a 3+1 cluster, at most one of a kind in each second. A new service-account key
// signed from 20:42:30. A second rotation, from 20:59:47, replaced the Kubernetes CA and restarted only networking.
const read = (name) => readFileSync(new URL(`testdata/${name}`, import.meta.url));
const rows = (file) =>
  String(file)
    .trim()
    .split('\n')
    .map((line) => line.split('\t'));
const iso = (time) => `2026-12-30T${time}Z`;
const at = (time) => Date.parse(iso(time));
const workloadOf = (pod) => pod.replace(/(-[\da-f]{8,10})?-(\w{5}|\d)$/, '');

const REQUESTS = rows(gunzipSync(read('requests.tsv.gz')));
const PODS = rows(read('pods.tsv'))
  .slice(1)
  .map(([pod, created, started]) => {
    const [namespace, name] = pod.split('/');
    const containerStatuses = started.split(' ').map((each) => {
      const [container, time] = each.split('=');
      return { name: container, state: { running: { startedAt: iso(time) } } };
    });
    return aPod(name, {
      owner: { apiVersion: 'apps/v1', kind: 'StatefulSet', name: workloadOf(name) },
      metadata: { namespace, uid: name, creationTimestamp: iso(created) },
      spec: { containers: containerStatuses.map((each) => ({ name: each.name })) },
      status: { containerStatuses, conditions: [{ type: 'Ready', status: 'True' }] },
    });
  });

function loggedBetween(from: string, to: string): Callers {
  const callers = new Callers({ since: 0, until: Infinity });
  for (const [time, node, name, agent, verb, resource, credentialId] of REQUESTS.filter(
    ([each]) => each >= from && each <= to,
  )) {
    const [namespace, pod] = name.split('/');
    const user = `system:serviceaccount:${namespace}:default`;
    callers.add({ user, pod, node, agent, resource, credentialId, time: at(time), isWatch: verb === 'watch' });
  }
  return callers;
}

/** Judges every workload as if none had been restarted, which puts the watches of networking to the test too. */
async function judge(from: string, to: string, workloads?: object[]) {
  const owners = [
    ...new Set(PODS.map(({ metadata }) => `${metadata.namespace}/StatefulSet/${workloadOf(metadata.name)}`)),
  ];
  const workloadCheck = { issuingAt: iso('21:06:44'), droppingAt: iso('21:07:41'), judged: workloads && 'Logs' };
  const status = { workloads, workloadCheck, staleWorkloads: { total: owners.length, owners } };
  const operation = anOperation({ stage: 'Done', restartWorkloads: 'System', conditions: [], status });
  operation.metadata.creationTimestamp = iso('20:59:47');
  operation.status.completedAt = iso('21:09:35');
  const client = { request: async ({ path }) => ({ items: path.endsWith('/pods') ? PODS : [] }) };
  const readCallers = async () => loggedBetween(from, to);
  const states = await readWorkloadStates(client, { operation, now: at(to), unreadyNodes: [], readCallers });
  const startedAt = new Map(Object.entries({ cp1: at('21:07:55'), cp2: at('21:08:12'), cp3: at('21:08:29') }));
  const log = { startedAt, completeSince: at(from), endsAt: at(to), outages: [], hasFailed: false };
  return states.map((each) => outcomeOf(each, { now: at(to), completedAt: at('21:09:35'), log }));
}

function byOutcome(records) {
  const groups = Map.groupBy(records, ({ outcome, isPending }) => (isPending ? 'pending' : outcome));
  const names = (group) => group.map(({ owner }) => owner.split('/')[2]).sort((a, b) => a.localeCompare(b));
  return Object.fromEntries([...groups].map(([outcome, group]) => [outcome, names(group).join(' ')]));
}

const RIGHT = {
  CutOff: 'metrics-server mixed prometheus traefik vault',
  Unknown: 'rare',
  Working: 'cnpg-controller-manager coredns dashboards ichor kube-flannel kube-proxy kube-state-metrics pg',
};

it('gives each workload its true outcome after five minutes, and omits those that never call', async () => {
  expect(byOutcome(await judge('20:21:00', '21:14:35'))).toEqual(RIGHT);
});

it('calls no broken workload working at the end, and keeps the outcomes once the logs have rolled over', async () => {
  const atEnd = await judge('20:21:00', '21:09:35');
  const later = await judge('20:21:00', '21:11:00', atEnd);

  expect(byOutcome(atEnd)).toEqual({ ...RIGHT, CutOff: 'mixed vault', pending: 'metrics-server prometheus traefik' });
  expect(byOutcome(later)).toEqual(RIGHT);
  expect(byOutcome(await judge('21:12:00', '21:15:00', later))).toEqual(RIGHT);
});

it.each([
  ['rare', false],
  ['dashboards', true],
  ['vault', true],
])('decides within three minutes whether to spare %s for the service-account key', (name, isSpared) => {
  const traits = PODS.filter(({ metadata }) => workloadOf(metadata.name) === name).map((pod) => traitsOf(pod));
  const callers = loggedBetween('20:21:00', '20:47:00');
  callers.renewedAt.set(traits[0].uid, at('20:44:00'));

  expect(callers.tokenHabitOf({ namespace: 'apps', traits }) === 'rereads').toBe(isSpared);
});
