import { describe, expect, it } from 'vitest';
import { Secret } from '../../../pkg/pki/index.ts';
import { restartKubelet } from './kubelet.ts';

const ALL = ['cp1', 'cp2', 'cp3'];
const REST = ['cp2', 'cp3'];

/** Restarts the kubelet of cp1. Returns what the Service listed at that moment and when the virtual IP moved. */
async function restart({ held = ['vip'], isPinned = false, listed = ALL, flag = '', ...more }) {
  const { restoredAt = [], movesAfterMs = 1_950, isDenied = false } = more;
  const seen = {};
  let now = 0;
  let movesAt = Number.POSITIVE_INFINITY;
  const machines = ALL.map((name) => ({ name, address: name, role: 'controlplane' }));
  const talos = {
    configuration: async () => ({
      config: Secret.of('machine-config', `cluster: {apiServer: {extraArgs: {${flag}}}}`),
    }),
    restartService: async () => {
      seen.atRestart = listed;
      movesAt = now + movesAfterMs;
    },
    list: async () => (now < movesAt ? [{ metadata: { id: 'eth0/vip/32' } }] : []),
  };
  const request = async ({ method, body }) => {
    if (method === 'GET')
      return { metadata: { resourceVersion: '7' }, endpoints: listed.map((address) => ({ addresses: [address] })) };
    if (isDenied || body.metadata.resourceVersion !== '7') throw new Error('denied');
    listed = body.endpoints.flatMap(({ addresses }) => addresses);
  };
  const sleep = async (ms) => {
    await Promise.resolve();
    if (restoredAt.some((at) => at > now && at <= now + ms)) listed = ALL;
    now += ms;
    if (now >= movesAt) seen.atMove ??= listed;
  };
  const virtualIp = { held, isPinned };
  const observation = { machines: [{ name: 'cp1', talos: { known: true, value: { virtualIp } } }] };
  const actor = {
    observed: { machines, observation, aheadMs: 0 },
    ports: { clock: { monotonic: () => now, now: () => now, sleep } },
    session: { talos: (_, work) => work(talos), anyKube: (_, work) => work({ request }) },
    deadline: 30_000,
    time: { now: () => now },
  };
  const { patch } = await restartKubelet(actor, machines[0]);
  return { ...seen, tookMs: now, ...patch };
}

describe('a kubelet restart on a control plane', () => {
  it.each([
    ['first removes the node that holds the virtual IP from the kubernetes Service', {}, REST],
    [
      'removes the node from the kubernetes Service again if an API server has just restored its address',
      { restoredAt: [100, 300] },
      REST,
    ],
    [
      'goes ahead if API servers keep restoring the node to the kubernetes Service',
      { restoredAt: [100, 300, 500] },
      ALL,
    ],
    ['goes ahead if removing the node from the kubernetes Service is denied', { isDenied: true }, ALL],
    ['keeps the node in the kubernetes Service if it does not hold the virtual IP', { held: [] }, ALL],
    ['keeps the node in the kubernetes Service if the virtual IP will not move', { isPinned: true }, ALL],
    ['keeps the node in the kubernetes Service if it is the last endpoint', { listed: ['cp1'] }, ['cp1']],
    [
      'keeps the node in the kubernetes Service if the endpoint reconciler is disabled',
      { flag: 'endpoint-reconciler-type: none' },
      ALL,
    ],
  ])('%s', async (_name, cluster, listed) => {
    expect((await restart(cluster)).atRestart).toEqual(listed);
  });

  it('keeps the node out of the kubernetes Service only until the virtual IP has moved off that node', async () => {
    expect(await restart({ restoredAt: [700, 1_500] })).toEqual({ atRestart: REST, atMove: REST, tookMs: 2_200 });
  });

  it.each([
    ['an API server restores the node as the virtual IP moves', { restoredAt: [2_150] }],
    ['Ichor removes the node again only just before the move', { restoredAt: [2_050] }],
    ['the removal is denied', { isDenied: true }],
    ['the endpoint reconciler is disabled', { flag: 'endpoint-reconciler-type: none' }],
    ['the virtual IP has not moved yet', { movesAfterMs: 60_000 }],
  ])('makes the stop of its API server wait for kube-proxy to reconnect if %s', async (_name, cluster) => {
    const { virtualIpMovedAt, tookMs } = await restart(cluster);

    expect(Date.parse(virtualIpMovedAt)).toBe(tookMs);
  });

  it('delays nothing on a node without the virtual IP', async () => {
    expect(await restart({ held: [] })).toEqual({ atRestart: ALL, tookMs: 0 });
  });

  it('waits at most five seconds for the virtual IP to move off the node', async () => {
    expect((await restart({ movesAfterMs: 60_000 })).tookMs).toBe(5_200);
  });
});
