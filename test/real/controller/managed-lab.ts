import { mkdtemp, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, vi } from 'vitest';
import { HANDOFF_ANNOTATION, handoffToken, type TalosOperation } from '../../../api/v1alpha1/index.ts';
import {
  type OperationResource,
  type ResourceCondition,
  TALOS_OPERATION,
} from '../../../api/v1alpha1/resources/index.ts';
import { type Lab, startLab } from '../../../internal/lab/index.ts';
import {
  type KubernetesStore,
  type Objects,
  objectsOf,
  openKubernetesStore,
  registerCluster,
  SECRET,
  type SecretObject,
} from '../../../internal/store/kubernetes/index.ts';
import type { ManagementCluster } from './management.ts';

/** A lab that is registered as the TalosCluster `lab` in a namespace of its own. */
export interface ManagedLab extends AsyncDisposable {
  readonly lab: Lab;
  readonly store: KubernetesStore;
  readonly operations: Objects<OperationResource>;
  readonly secrets: Objects<SecretObject>;
  /** Creates an operation from a minimal manifest: a rotation of the Talos CA, unless `spec` says otherwise. */
  apply(name: string, spec?: object, metadata?: object): Promise<OperationResource>;
  until(name: string, status: object): Promise<TalosOperation>;
  untilGone(name: string): Promise<void>;
  untilCondition(type: string, reason: string): Promise<void>;
  /** Waits for the hand-off and sets its annotation. */
  acknowledge(name: string): Promise<void>;
}

/** Repeats a check until it passes. The limit only ends a test that hangs. */
export function eventually<T>(check: () => T | Promise<T>): Promise<T> {
  return vi.waitFor(check, { timeout: 240_000, interval: 300 });
}

export function conditionOf(
  resource: { status?: { conditions: ResourceCondition[] } | undefined } | undefined,
  type: string,
): ResourceCondition | undefined {
  return resource?.status?.conditions.find((each) => each.type === type);
}

export async function startManagedLab(
  server: ManagementCluster,
  size = { controlPlanes: 1, workers: 1 },
  clusterName = 'lab',
): Promise<ManagedLab> {
  const { client } = server;
  const directory = await mkdtemp(join(server.plane.directory, 'lab-'));
  const lab = await startLab({ directory, ...size, talosVersion: '1.14.1', bootSeconds: 0.5 });
  const cluster = { namespace: await server.newNamespace(), name: clusterName };
  const endpoints = lab.world.planes().map(({ address }) => address);
  await registerCluster(client, { ...cluster, endpoints, bundle: await readFile(join(directory, 'secrets.yaml')) });
  const store = openKubernetesStore({ client }, cluster);
  const operations = objectsOf<OperationResource>(client, TALOS_OPERATION, cluster.namespace);
  const until: ManagedLab['until'] = (name, status) =>
    eventually(async () => {
      const operation = await store.readOperation(name);
      if (operation === undefined) throw new Error(`operation ${name} does not exist`);
      expect(operation.status, `${operation.status.reason}: ${operation.status.message}`).toMatchObject(status);
      return operation;
    });
  return {
    ...{ lab, store, operations, until },
    secrets: objectsOf(client, SECRET, cluster.namespace),
    apply: (name, spec, metadata = {}) =>
      operations.create(name, {
        metadata,
        spec: { clusterRef: { name: clusterName }, type: 'ca-rotation', caRotation: { targets: ['talos'] }, ...spec },
      }),
    untilGone: (name) => eventually(async () => expect(await operations.get(name)).toBeUndefined()),
    untilCondition: (type, reason) =>
      eventually(async () => {
        const condition = conditionOf(await store.readCluster(), type);
        expect(condition?.reason, condition?.message).toBe(reason);
      }),
    async acknowledge(name) {
      const { status } = await until(name, { stage: 'AwaitingCredentials' });
      await operations.patch(name, {
        metadata: { annotations: { [HANDOFF_ANNOTATION]: handoffToken(status.caRotation) } },
      });
    },
    [Symbol.asyncDispose]: () => lab.close(),
  };
}
