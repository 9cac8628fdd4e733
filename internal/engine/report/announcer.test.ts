import { describe, expect, it } from 'vitest';
import type { KubeClient, KubeRequest } from '../../../pkg/kube/index.ts';
import { Secret } from '../../../pkg/pki/index.ts';
import { aBundleDocument, TEST_DAY_MS } from '../../../test/builders/bundle.ts';
import { createManualClock, type ManualClock } from '../../../test/builders/manual-clock.ts';
import { anObservation } from '../../../test/builders/rotation.ts';
import type { Decision } from '../../rotation/decision.ts';
import type { Connections, EngineStore } from '../ports.ts';
import type { Reconciled } from '../reconcile.ts';
import type { Readers } from '../session.ts';
import { type Announcer, createAnnouncer } from './announcer.ts';

interface Sent {
  readonly server: string;
  readonly body: Readonly<Record<string, unknown>>;
}

interface Setup {
  readonly announcer: Announcer;
  readonly clock: ManualClock;
  readonly sent: Sent[];
  /** The messages about events that no API server accepted. */
  readonly lost: string[];
  /** How each API server handles an event. By default it accepts the event. */
  readonly servers: Record<string, () => Promise<void>>;
}

/** Three control planes and a worker whose API servers take events. */
async function setUp(): Promise<Setup> {
  const clock = createManualClock(TEST_DAY_MS + 86_400_000);
  const sent: Sent[] = [];
  const lost: string[] = [];
  const servers: Record<string, () => Promise<void>> = {};
  const { bundle } = await aBundleDocument();
  const store = { endpoints: async () => [], readState: async () => ({ bundle }) } as unknown as EngineStore;
  const connections = {
    talos: ({ name }: { name: string }) => ({
      name,
      kubeconfig: async () => Secret.of('kubeconfig', name),
      configuration: async () => ({ config: Secret.of('machine-config', 'version: v1alpha1\n'), version: 1n }),
      use() {},
      reconnect() {},
      close() {},
    }),
    kube: ({ server }: { server: string }): KubeClient =>
      ({
        async request({ body }: KubeRequest) {
          await servers[server]?.();
          sent.push({ server, body: body as Sent['body'] });
        },
        close() {},
      }) as unknown as KubeClient,
  } as unknown as Connections;
  const kubeconfig = (async (text: string) => ({ server: text })) as unknown as Readers['kubeconfig'];
  return {
    announcer: createAnnouncer({
      ports: { clock, connections, store },
      host: 'bastion',
      readers: { kubeconfig, apiServerPort: () => 6443 },
      onLost: (why) => lost.push(why),
    }),
    ...{ clock, sent, lost, servers },
  };
}

function aLook(decision: Decision): Reconciled {
  const observation = anObservation({ controlPlanes: 3, workers: 1 });
  return { decision, observation, operation: observation.operation, recheckAfterMs: 0 };
}

const cordoning: Decision = {
  kind: 'act',
  effect: { kind: 'cordon', machine: 'cp1' },
  reason: 'CordoningControlPlane',
  message: 'cp1: cordoning it before its reboot',
};

const blocked = (message: string): Decision => ({
  ...{ kind: 'blocked', reason: 'EtcdNotWhole', message, recheckAfterMs: 30_000 },
});

describe('publishing the progress of an operation as Kubernetes Events', () => {
  it('records an Event on the Node being changed, through the API server of a different control plane', async () => {
    const { announcer, sent } = await setUp();

    announcer.look(aLook(cordoning));
    await announcer.close();

    expect(sent).toEqual([
      {
        server: 'cp2',
        body: {
          apiVersion: 'events.k8s.io/v1',
          kind: 'Event',
          metadata: { generateName: 'cp1-', namespace: 'default' },
          eventTime: '2026-11-30T00:00:00.000000Z',
          reportingController: 'ichor.maesh.dev/ichor',
          reportingInstance: 'bastion',
          type: 'Normal',
          reason: 'CordoningControlPlane',
          action: 'Cordon',
          note: 'cp1: cordoning it before its reboot',
          regarding: { apiVersion: 'v1', kind: 'Node', name: 'cp1', namespace: '', uid: 'cp1' },
        },
      },
    ]);
  });

  it('falls back to the API server of the node being changed if all other API servers reject the Event', async () => {
    const { announcer, sent, servers } = await setUp();
    const refuse = async () => {
      throw new Error('refused');
    };
    Object.assign(servers, { cp2: refuse, cp3: refuse });

    announcer.look(aLook(cordoning));
    await announcer.close();

    expect(sent.map(({ server }) => server)).toEqual(['cp1']);
  });

  it('reports an Event as lost if no API server accepts it', async () => {
    const { announcer, sent, lost, servers } = await setUp();
    const refuse = async () => {
      throw new Error('forbidden');
    };
    Object.assign(servers, { cp1: refuse, cp2: refuse, cp3: refuse });

    announcer.look(aLook(cordoning));
    await announcer.close();

    expect(sent).toEqual([]);
    expect(lost).toEqual(['the event "Cordon: cp1: cordoning it before its reboot" is lost: forbidden']);
  });

  it('skips an Event that differs from the previous one only in a number of seconds', async () => {
    const { announcer, sent } = await setUp();

    for (const text of ['cp2 is down for 5 s', 'cp2 is down for 35 s', 'cp3 is down for 35 s', 'cp2 is down for 65 s'])
      announcer.look(aLook(blocked(text)));
    await announcer.close();

    expect(sent.map(({ body }) => body.note)).toEqual([
      'cp2 is down for 5 s',
      'cp3 is down for 35 s',
      'cp2 is down for 65 s',
    ]);
  });

  it('gives up on the queued Events three seconds into shutdown if no API server responds', async () => {
    const { announcer, clock, sent, servers } = await setUp();
    let asked = 0;
    const hang = () => {
      asked += 1;
      return new Promise<void>(() => undefined);
    };
    Object.assign(servers, { cp1: hang, cp2: hang, cp3: hang });

    for (let number = 0; number < 50; number += 1) announcer.look(aLook(blocked(`text ${'x'.repeat(number)}`)));
    const closed = announcer.close();
    await clock.whenSleeping();
    await clock.advance(3_000);
    await closed;

    expect(asked).toBeLessThanOrEqual(1);
    expect(sent).toEqual([]);
  });

  it('does not throw if the store cannot be read', async () => {
    const { clock } = await setUp();
    const store = {
      endpoints: async () => [],
      readState: () => Promise.reject(new Error('gone')),
    } as unknown as EngineStore;
    const announcer = createAnnouncer({
      ports: { clock, connections: {} as Connections, store },
      host: 'bastion',
    });

    announcer.look(aLook(cordoning));

    await expect(announcer.close()).resolves.toBeUndefined();
  });
});
