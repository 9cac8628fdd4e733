import { describe, expect, it } from 'vitest';
import { Secret } from '../../../pkg/pki/index.ts';
import { restartKubelet } from './kubelet.ts';

const ALL = ['cp1', 'cp2', 'cp3'];

/** Restarts the kubelet of cp1, and returns what the Service listed at that moment. */
async function listedAtRestart({ virtualIp = 'held', listed = ALL, flag = '', restores = 0, isDenied = false }) {
  let seen = [];
  const machines = ALL.map((name) => ({ name, address: name, role: 'controlplane' }));
  const talos = {
    configuration: async () => ({
      config: Secret.of('machine-config', `cluster: {apiServer: {extraArgs: {${flag}}}}`),
    }),
    restartService: async () => {
      seen = listed;
    },
  };
  const request = async ({ method, body }) => {
    if (method === 'GET')
      return { metadata: { resourceVersion: '7' }, endpoints: listed.map((address) => ({ addresses: [address] })) };
    if (isDenied || body.metadata.resourceVersion !== '7') throw new Error('denied');
    listed = body.endpoints.flatMap(({ addresses }) => addresses);
  };
  const sleep = async () => {
    if (restores-- > 0) listed = ALL;
  };
  const observation = { machines: [{ name: 'cp1', talos: { known: true, value: { virtualIp } } }] };
  const actor = {
    observed: { machines, observation, aheadMs: 0 },
    ports: { clock: { monotonic: () => 0, now: () => 0, sleep } },
    session: { talos: (_, work) => work(talos), anyKube: (_, work) => work({ request }) },
    deadline: 30_000,
    time: { now: () => 0 },
  };
  await restartKubelet(actor, machines[0]);
  return seen;
}

describe('a restart of the kubelet', () => {
  it.each([
    ['first takes the holder of the virtual IP out of the Service', {}, ['cp2', 'cp3']],
    ['does so again if an API server has just restored the address', { restores: 2 }, ['cp2', 'cp3']],
    ['goes ahead if the address keeps coming back', { restores: 100 }, ALL],
    ['goes ahead if the change is denied', { isDenied: true }, ALL],
    ['leaves another control plane in the Service', { virtualIp: 'standby' }, ALL],
    ['leaves the last endpoint', { listed: ['cp1'] }, ['cp1']],
    ['leaves a Service that nothing would restore', { flag: 'endpoint-reconciler-type: none' }, ALL],
  ])('%s', async (_name, cluster, listed) => {
    expect(await listedAtRestart(cluster)).toEqual(listed);
  });
});
