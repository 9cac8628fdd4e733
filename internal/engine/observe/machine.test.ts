import { createHash } from 'node:crypto';
import { describe, expect, it, vi } from 'vitest';
import { CA_TARGETS } from '../../../api/v1alpha1/index.ts';
import { toNodeView } from '../../../pkg/kube/nodes/nodes.ts';
import { Secret } from '../../../pkg/pki/index.ts';
import type { ContainerStatus, TalosMachine } from '../../../pkg/talos/index.ts';
import { TalosError } from '../../../pkg/talos/index.ts';
import { aBundleDocument } from '../../../test/builders/bundle.ts';
import { aNode } from '../../../test/builders/kube-objects.ts';
import { createManualClock } from '../../../test/builders/manual-clock.ts';
import { createHeartbeats } from './heartbeats.ts';
import { type MachineInput, observeMachine } from './machine.ts';
import { apiServersAmong } from './processes.ts';

/** Builds a CRI container as Talos reports it. */
function aContainer(pod: string, name: string, overrides: Partial<ContainerStatus> = {}): ContainerStatus {
  const id = `${pod}:${name}:0123456789ab`;
  return { id, podId: pod, name, image: name, pid: 7, status: 'CONTAINER_RUNNING', sandbox: false, ...overrides };
}

describe('the list of running kube-apiserver containers on a control plane', () => {
  it("includes only the node's static pod, not the API server pods of a hosted tenant cluster", () => {
    const containers = [
      aContainer('tenant-a/tenant-a-7c9d', 'kube-apiserver', {
        id: 'tenant-a/tenant-a-7c9d:kube-apiserver:eeeeeeeeeeee',
      }),
      aContainer('kube-system/kube-apiserver-cp1', 'kube-apiserver'),
      aContainer('kube-system/kube-apiserver-cp1', 'kube-apiserver', { status: 'CONTAINER_EXITED', id: 'x:y:before' }),
      aContainer('kube-system/kube-apiserver-cp1', 'kube-apiserver-cp1', { sandbox: true }),
      aContainer('kube-system/kube-scheduler-cp1', 'kube-scheduler'),
    ];

    expect(apiServersAmong(containers)).toEqual(['0123456789ab']);
  });
});

const READY = '[+]ping ok\nreadyz check passed\n';
const NOT_READY = '[-]etcd failed: reason withheld\nreadyz check failed\n';

/** Observes a control plane whose old kube-apiserver exits, and whose new one starts, during the Talos API calls. */
async function lookAt(
  talos: 'answers' | 'is away',
  overrides: Partial<Record<keyof TalosMachine, unknown>> = {},
  inputs: object = {},
) {
  const asked: string[] = [];
  const ports: number[] = [];
  let isNew = false;
  const client = {
    version: async () => ({ tag: 'v1.14.1' }),
    bootId: async () => 'boot-1',
    configuration: async () => ({ config: Secret.of('machine-config', 'config'), version: 1n }),
    readFile: async () => Buffer.from('config'),
    services: async () => [] as unknown[],
    get: async () => undefined,
    etcd: { status: async () => ({ errors: [] }), members: async () => [], alarms: async () => [] },
    containers: async () => {
      await new Promise((resolve) => setImmediate(resolve));
      isNew = true;
      return [aContainer('kube-system/kube-apiserver-cp1', 'kube-apiserver')];
    },
    ...overrides,
  };
  const request = async ({ path }: { readonly path: string }) => {
    asked.push(path);
    return isNew ? NOT_READY : READY;
  };
  const away = new TalosError({
    kind: 'unreachable',
    machine: 'cp1',
    call: 'Version',
    outcome: 'not-done',
    detail: 'gone',
  });
  const input = {
    session: {
      talos: (_machine: unknown, work: (machine: unknown) => unknown) =>
        talos === 'answers' ? work(client) : Promise.reject(away),
      via: () => undefined,
      mayBeFirewalled: () => false,
      listensOn: (_machine: unknown, port: number) => ports.push(port),
      kube: (_machine: unknown, work: (kube: unknown) => unknown) => work({ request }),
    },
    state: { bundle: (await aBundleDocument()).bundle, previous: undefined, record: undefined },
    machine: { name: 'cp1', address: '10.0.0.1', role: 'controlplane', node: undefined },
    configs: {
      read: () => ({
        digest: 'd',
        apiServerPort: 7443,
        virtualIps: [],
        etcdCas: [],
        standing: Object.fromEntries(CA_TARGETS.map((each) => [each, { stage: 'Before' }])),
      }),
    },
    replaced: new Map(),
    owners: [],
    now: 0,
    ...inputs,
  } as unknown as MachineInput;
  return { asked, ports, seen: await observeMachine(input) };
}

describe('observing a control plane', () => {
  it("does not count etcd's lack of a leader among its alarms", async () => {
    const status = async () => ({ errors: ['etcdserver: no leader', 'memberID:1 alarm:NOSPACE'] });

    const { seen } = await lookAt('answers', { etcd: { status, members: async () => [], alarms: async () => [] } });

    expect(seen.talos.value.etcd.value).toMatchObject({ leaderId: undefined, alarms: ['memberID:1 alarm:NOSPACE'] });
  });

  it.each([
    ['v1.15.0', 'Stopping', 0],
    ['v1.15.0', 'Running', 1],
    ['v1.14.1', 'Running', 1],
  ])('asks etcd at most once, and not while Talos restarts it (%s, %s)', async (tag, state, calls) => {
    const status = vi.fn(async () => ({ errors: [] }));

    const { seen } = await lookAt('answers', {
      version: async () => ({ tag }),
      services: async () => [{ id: 'etcd', state, events: [] }],
      etcd: { status, members: async () => [], alarms: async () => [] },
    });

    expect(status).toHaveBeenCalledTimes(calls);
    expect(seen.talos.value.etcd.known).toBe(calls === 1);
  });

  it("measures the age of the node's Lease before calling the Talos API, which may be slow", async () => {
    const clock = createManualClock(Date.UTC(2026, 10, 5, 12));
    const heartbeats = createHeartbeats(clock);
    const renewed = (second: number) => toNodeView(aNode('cp1'), Date.UTC(2026, 10, 5, 11, 59, second), 40_000);
    // After this observed renewal, the Lease's age is measured with this host's clock.
    heartbeats.nodeTime(renewed(30), clock.now());
    heartbeats.nodeTime(renewed(50), clock.now());
    await clock.advance(20_000);
    const machine = { name: 'cp1', address: '10.0.0.1', role: 'controlplane', node: renewed(50) };
    const version = async () => {
      await clock.advance(9_000);
      return { tag: 'v1.14.1' };
    };

    const { seen } = await lookAt('answers', { version }, { heartbeats, machine, now: clock.now() });

    expect(seen.node).toMatchObject({ known: true, value: { ready: true, readyMessage: 'Ready' } });
  });

  it("checks kube-apiserver readiness after listing containers, so that a new container is not credited with the old one's readiness", async () => {
    const { seen } = await lookAt('answers');

    expect(seen.talos.known && seen.talos.value.apiServers).toEqual(['0123456789ab']);
    expect(seen.apiServer).toEqual({ known: true, value: { ready: false, message: 'failing: etcd' } });
  });

  it('connects to kube-apiserver on the port in the machine config', async () => {
    const { seen, ports } = await lookAt('answers');

    expect(seen.talos.known && seen.talos.value.apiServerPort).toBe(7443);
    expect(ports).toEqual([7443]);
  });

  it('skips kube-apiserver if the Talos API is unreachable', async () => {
    const { seen, asked, ports } = await lookAt('is away');

    expect(seen.apiServer).toEqual({ known: false, why: 'unreachable', message: 'unreachable: Version on cp1: gone' });
    expect(asked).toEqual([]);
    expect(ports).toEqual([]);
  });

  it('reports the node as unknown and skips kube-apiserver if the config cannot be read', async () => {
    const { seen, asked, ports } = await lookAt('answers', {
      configuration: async () => {
        throw new Error('the configuration of cp1, line 4: expected a port');
      },
    });
    const unknown = { known: false, why: 'failed', message: 'the configuration of cp1, line 4: expected a port' };

    expect([seen.talos, seen.apiServer]).toEqual([unknown, unknown]);
    expect([asked, ports]).toEqual([[], []]);
  });
});

describe('reading the machine config that a node has saved to disk', () => {
  const failing = (kind: 'refused' | 'not-found' | 'unreachable') => async () => {
    throw new TalosError({ kind, machine: 'cp1', call: 'a call', outcome: 'not-done', detail: 'no such file' });
  };

  /**
   * Reads the saved config of a node that hides its config file, as Talos 1.14 does on bare metal by mounting STATE
   * privately.
   */
  async function keptWithout(persistent: () => Promise<unknown>) {
    const { seen } = await lookAt('answers', {
      readFile: failing('refused'),
      configuration: async (which: string) =>
        which === 'active' ? { config: Secret.of('machine-config', 'config'), version: 1n } : persistent(),
    });
    return seen.talos.known ? seen.talos.value.keptDigest : seen.talos.message;
  }

  it('falls back to Talos\'s "persistent" MachineConfig resource if the config file is not available', async () => {
    const staged = await keptWithout(async () => ({ config: Secret.of('machine-config', 'staged'), version: 2n }));

    expect(staged).toBe(createHash('sha256').update('staged').digest('hex'));
  });

  it('times out after ten seconds, not the usual two minutes for reading a file', async () => {
    const asked: unknown[] = [];
    const readFile = async (_path: string, options: unknown) => {
      asked.push(options);
      return Buffer.from('config');
    };

    await lookAt('answers', { readFile });

    expect(asked).toEqual([{ deadlineMs: 10_000 }]);
  });

  it('finds no config if the config file is not available and the node has saved no config since it booted', async () => {
    expect(await keptWithout(failing('not-found'))).toBeUndefined();
  });

  it('marks the whole state of the node as unknown if the node is unreachable during the read', async () => {
    expect(await keptWithout(failing('unreachable'))).toBe('unreachable: a call on cp1: no such file');
  });
});

describe('the start time of a Talos service', () => {
  const event = (state: string, at: number) => ({ state, at, message: '' });
  const startOf = async (events: object[]) => {
    const services = async () => [{ id: 'kubelet', state: 'Running', healthy: true, events }];
    const { seen } = await lookAt('answers', { services });
    return seen.talos.known ? seen.talos.value.kubelet.startedAt : undefined;
  };

  it('is the time of its latest transition to Running, not of the health events that follow', async () => {
    const restarted = [event('Running', 1), event('Stopping', 2), event('Running', 3), event('Running', 4)];

    expect(await startOf(restarted)).toBe(3);
    expect(await startOf([event('Running', 1), event('Running', 2)])).toBe(1);
  });

  it('is unknown if the service started before the oldest event that Talos keeps', async () => {
    const flapping = Array.from({ length: 64 }, (_, at) => event('Running', at));

    expect(await startOf(flapping)).toBeUndefined();
    expect(await startOf(flapping.slice(1))).toBe(1);
  });
});
