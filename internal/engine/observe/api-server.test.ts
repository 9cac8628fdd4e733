import { describe, expect, it } from 'vitest';
import type { Session } from '../session.ts';
import { readApiServer } from './api-server.ts';

const CP1 = { name: 'cp1', address: '192.0.2.1' };
const CP2 = { name: 'cp2', address: '192.0.2.2' };
const HEALTHY = {
  mayBeFirewalled: true,
  ready: true,
  running: ['abc'],
  startedAt: 0,
  serving: [CP1.address, CP2.address],
};

describe.each([
  ['is current', 'containerd://abcdef'],
  ['is absent', undefined],
  ['is no longer updated', 'containerd://000000'],
])('an API server that Ichor cannot reach directly (its pod status in Talos %s)', (_state, containerId) => {
  function read(overrides: Partial<typeof HEALTHY>) {
    const { mayBeFirewalled, running, serving, ready, startedAt } = { ...HEALTHY, ...overrides };
    const state = { running: { startedAt: new Date(startedAt).toISOString() } };
    const status = {
      conditions: [{ type: 'Ready', status: ready ? 'True' : 'False' }],
      containerStatuses: [{ name: 'kube-apiserver', containerID: 'containerd://abcdef', state }],
    };
    const request = async ({ path }) =>
      path.endsWith('/pods/kube-apiserver-cp1') ? { status } : { endpoints: [{ addresses: serving }] };
    const session = {
      kube: () => Promise.reject(new Error('no route')),
      mayBeFirewalled: () => mayBeFirewalled,
      talos: (_, work) => work({ get: async () => containerId && { spec: { ready, startedAt, containerId } } }),
      anyKube: (_, work) => work({ request }),
      network: { controlPlanes: () => [CP1, CP2] },
    } as unknown as Session;
    return readApiServer({ session, machine: CP1, running, now: 60_000 });
  }

  it('counts as ready if its pod is ready and its address is an endpoint of the kubernetes Service', async () => {
    expect(await read({})).toEqual({ ready: true, message: 'ok', indirect: true });
  });

  it.each([
    ['it has answered directly before', { mayBeFirewalled: false }],
    ['its pod is not ready', { ready: false }],
    ['the pod status is of the previous container', { running: ['123'] }],
    ['the previous container still runs', { running: ['abc', '123'] }],
    ['it has just started', { startedAt: 50_000 }],
    ['it is missing from the Service', { serving: [CP2.address] }],
    ['the Service is empty', { serving: [] }],
  ])('has unknown readiness if %s', async (_why, overrides) => {
    await expect(read(overrides)).rejects.toThrow('no route');
  });
});
