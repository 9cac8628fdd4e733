import { Registry } from 'prom-client';
import { expect, it } from 'vitest';
import { API_VERSION, pendingStatus } from '../../../api/v1alpha1/index.ts';
import { type OperationResource, OperationResourceSpec } from '../../../api/v1alpha1/resources/index.ts';
import type { Informer } from '../informer.ts';
import { ignoresRecords, strandedRecords } from './interrupted.ts';
import { registerOutcomeMetrics } from './outcome-metrics.ts';
import { restoredStatus } from './restored.ts';

const creationTimestamp = '2026-01-01T00:00:00Z';
const completedAt = '2026-01-01T00:01:40.000Z';

function aResource(type: string, status?: object, uid = 'u'): OperationResource {
  return {
    apiVersion: API_VERSION,
    kind: 'TalosOperation',
    metadata: { name: 'a', namespace: 'n', uid, generation: 2, resourceVersion: '1', creationTimestamp },
    spec: OperationResourceSpec.parse({ clusterRef: { name: 'prod' }, type }),
    status: status && { ...pendingStatus(), phase: 'InProgress', ...status },
  };
}

it('marks a TalosOperation restored from a backup as Completed only if the store shows that it already rotated the same targets', () => {
  const statusWith = (...targets: string[]) =>
    restoredStatus(aResource('key-rotation'), { operation: 'a', completedAt, targets });
  expect(statusWith('etcd-encryption')).toMatchObject({ phase: 'Completed', completedAt, observedGeneration: 2 });
  expect([statusWith('service-account'), restoredStatus(aResource('key-rotation'), undefined)]).toEqual([
    undefined,
    undefined,
  ]);
});

it('a rotation record whose operation is gone blocks operations for a different kind of rotation', () => {
  const [cas, keys] = [aResource('ca-rotation'), aResource('key-rotation')];
  const files = ['secrets.yaml', 'rotation.yaml', 'keyrotation.yaml', 'joinrotation.yaml'];
  expect(strandedRecords(files, [keys])).toEqual(['joinrotation.yaml', 'rotation.yaml']);
  expect([cas, keys].map((each) => ignoresRecords(each, ['rotation.yaml']))).toEqual([false, true]);
});

it('the metrics count each failure and duration of an operation once, and skip operations that were already complete when first seen', async () => {
  const registry = new Registry();
  let current: OperationResource | undefined;
  const listeners: ((operation: OperationResource) => void)[] = [];
  const operations = { get: () => current, onChange: listeners.push.bind(listeners) };
  registerOutcomeMetrics({ registry, operations: operations as unknown as Informer<OperationResource> });
  const done = { phase: 'Completed', completedAt };
  const blocked = { phase: 'Paused', reason: 'RecordLost' };
  const failed = { reason: 'CallFailed' };
  const statuses = [
    {},
    failed,
    failed,
    {},
    failed,
    blocked,
    blocked,
    { phase: 'Paused', reason: 'PausedByUser' },
    done,
    done,
  ];
  for (current of [
    ...statuses.map((each) => aResource('key-rotation', each)),
    aResource('key-rotation', done, 'restored'),
  ])
    listeners[0]?.(current);

  const labels = 'cluster_namespace="n",cluster="prod"';
  expect((await registry.metrics()).split('\n').filter((line) => /^ichor.*(_sum|_count|_total)\{/.test(line))).toEqual([
    `ichor_rotation_duration_seconds_sum{${labels},target="etcd-encryption"} 100`,
    `ichor_rotation_duration_seconds_count{${labels},target="etcd-encryption"} 1`,
    `ichor_rotation_failures_total{${labels},kind="step"} 2`,
    `ichor_rotation_failures_total{${labels},kind="blocked"} 1`,
  ]);
});
