import { expect, it } from 'vitest';
import { API_VERSION, type OperationStatus, pendingStatus } from '../index.ts';
import { OperationResourceSpec, operationFromResource, statusForResource } from './index.ts';

const appliedAt = '2026-11-05T12:00:00.000Z';
const applied = [{ machine: 'cp1', stage: 'Accepting' as const, bootID: 'b', apiServerInstance: 'c1', appliedAt }];
const accepting: OperationStatus = {
  ...pendingStatus(),
  stage: 'Accepting',
  caRotation: { ...pendingStatus().caRotation, applied },
};

it('leaves apiServerInstances and appliedAt out of a TalosOperation status once the rotation moves to the next stage', () => {
  expect(statusForResource(accepting, appliedAt).caRotation).toMatchObject({
    apiServerInstances: { cp1: 'c1' },
    appliedAt,
  });
  expect(statusForResource({ ...accepting, stage: 'Issuing' }, appliedAt).caRotation).toEqual(accepting.caRotation);
});

it.each([
  ['ca-rotation', 'CARotation'],
  ['CARotation', 'CARotation'],
  ['key-rotation', 'KeyRotation'],
])('normalizes spec.type (%s to %s) and keeps the status when it reads a TalosOperation', (type, expected) => {
  const { spec, status } = operationFromResource({
    apiVersion: API_VERSION,
    kind: 'TalosOperation',
    metadata: {
      name: 'a',
      namespace: 'n',
      uid: 'u',
      generation: 1,
      resourceVersion: '1',
      creationTimestamp: '2026-11-05T12:00:00Z',
    },
    spec: OperationResourceSpec.parse({ clusterRef: { name: 'prod' }, type }),
    status: statusForResource(accepting, appliedAt),
  });
  expect([spec.type, status]).toEqual([expected, accepting]);
});
