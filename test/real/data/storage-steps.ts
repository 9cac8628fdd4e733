import type { KeyRotationSpec, KeyRotationStatus, KeyStep } from '../../../api/v1alpha1/index.ts';
import { actOnKeys } from '../../../internal/engine/keys/act.ts';
import type { KeyActor } from '../../../internal/engine/keys/actor.ts';
import { patched } from '../../../internal/engine/track.ts';
import type { Decision } from '../../../internal/rotation/decision.ts';
import type { KeyRule } from '../../../internal/rotation/keys/context.ts';
import type { KeyEffect } from '../../../internal/rotation/keys/effects.ts';
import { layoutAt, type Position, type Route } from '../../../internal/rotation/keys/route.ts';
import { keyContextOf } from '../../../internal/rotation/tracks.ts';
import { createSystemClock } from '../../../pkg/clock/index.ts';
import { connectEtcd } from '../../../pkg/etcd/index.ts';
import { type KubeClient, readServerMetrics } from '../../../pkg/kube/index.ts';
import { type EncryptionLayout, layoutValues } from '../../../pkg/machineconfig/index.ts';
import { issueLeaf } from '../../../pkg/pki/index.ts';
import { anObservation } from '../../builders/rotation.ts';
import { DEFAULT_FLAGS } from '../../builders/server-flags.ts';
import { type ControlPlane, startControlPlane } from '../../integration/kube/control-plane.ts';
import { etcdOverTls, serverWith, snapshotOf, tool } from './encrypted-plane.ts';

/** The sizes and alarms that etcd reports. */
export async function etcdStatus(
  plane: ControlPlane,
): Promise<{ dbSize: number; dbSizeInUse: number; errors?: string[] }> {
  return JSON.parse(await tool('etcdctl', '--endpoints', plane.etcdUrl, 'endpoint', 'status', '-w', 'json'))[0].Status;
}

/**
 * Runs Ichor's key rotation steps against a real etcd and kube-apiserver. Only Talos is faked: etcdctl answers its etcd
 * calls, and restarting kube-apiserver with another flag stands in for a config apply.
 */
export async function startStorageSteps(route: Route, quotaBytes: number) {
  const plane = await startControlPlane({ apiServers: 0, etcdFlags: [`--quota-backend-bytes=${quotaBytes}`] });
  const tls = await etcdOverTls(plane);
  const clock = createSystemClock();
  const watchedSince = clock.now();
  let layout = layoutAt(route, 'Before');
  let server = await serverWith(plane, layoutValues(layout));
  const state = {
    route,
    spec: {} as KeyRotationSpec,
    generation: 1,
    status: { targets: ['etcd-encryption'], applied: [], inFlight: [], history: [] } as KeyRotationStatus,
    effects: [] as string[],
  };

  const etcd = {
    snapshot: () => snapshotOf(plane),
    defragment: () => tool('etcdctl', '--endpoints', plane.etcdUrl, '--command-timeout=60s', 'defrag'),
  };
  const onServer = (_node: unknown, work: (client: KubeClient) => unknown) => work(server.client);
  const session = {
    talos: (_node: unknown, work: (client: object) => unknown) => work({ etcd }),
    kube: onServer,
    anyKube: onServer,
    connections: { etcd: (options: object) => connectEtcd({ ...tls, ...options, host: tls.host }) },
  };
  const bundle = { etcd: plane.kubernetesCa };
  const store = { readState: async () => ({ bundle }), readDocument: async () => undefined };

  async function actor(): Promise<KeyActor> {
    const { dbSize: bytes, dbSizeInUse: inUseBytes } = await etcdStatus(plane);
    const { operation, ...base } = anObservation({ controlPlanes: 1, workers: 0 });
    const keys = { layout, flags: DEFAULT_FLAGS, database: { known: true, value: { bytes, inUseBytes, quotaBytes } } };
    const usesKms = layout[0]?.ciphers[0]?.provider === 'kms';
    const metrics = usesKms ? { known: true, value: await readServerMetrics(server.client) } : { known: false };
    const observation = {
      ...{ ...base, now: clock.now(), watchedSince, bundleSigner: '' },
      operation: {
        metadata: { ...operation.metadata, generation: state.generation },
        spec: { ...operation.spec, type: 'KeyRotation', keyRotation: state.spec },
        status: { ...operation.status, stage: 'Rewriting', keyRotation: state.status },
      },
      machines: base.machines.map((machine) => ({
        ...machine,
        keys: { known: true, value: { server: metrics, ...keys } },
      })),
      record: {
        known: true,
        value: { targets: state.status.targets, encryption: { route: state.route, origins: [], superseded: [] } },
      },
    };
    return {
      ...{ session, owner: 'test', time: clock, ports: { clock, store }, identities: { issue: issueLeaf } },
      observed: { observation, machines: observation.machines },
      context: keyContextOf(observation as never),
    } as never;
  }

  async function restartWith(next: EncryptionLayout): Promise<void> {
    await server[Symbol.asyncDispose]();
    layout = next;
    server = await serverWith(plane, layoutValues(layout));
  }

  return {
    plane,
    state,
    actor,
    client: (): KubeClient => server.client,
    /** Gives the API server the encryption config for one step of the rotation. */
    async moveTo(position: Position & KeyStep): Promise<void> {
      await restartWith(layoutAt(state.route, position));
      state.status = patched(state.status, { step: position, rewrite: undefined, storageVerifiedAt: undefined });
    },
    /** Runs the actions that `rule`, one part of the key rotation logic, chooses until it is done or blocked. */
    async follow(rule: KeyRule): Promise<Decision | undefined> {
      for (;;) {
        const current = await actor();
        const decision = rule(current.context);
        if (decision?.kind === 'wait') {
          await clock.sleep(decision.recheckAfterMs);
          continue;
        }
        if (decision?.kind !== 'act') return decision;
        const { effect } = decision;
        state.effects.push(effect.kind);
        const result = effect.kind === 'update-status' ? undefined : await actOnKeys(current, effect as KeyEffect);
        state.status = patched(state.status, { ...decision.mark, ...decision.after, ...result?.patch });
      }
    },
    async [Symbol.asyncDispose](): Promise<void> {
      tls[Symbol.dispose]();
      await plane[Symbol.asyncDispose]();
    },
  };
}
