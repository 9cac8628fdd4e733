import { expect, it } from 'vitest';
import { ROTATION_FINALIZER } from '../../../api/v1alpha1/index.ts';
import { aCliEnvironment } from '../../../test/builders/cli.ts';
import { selectCluster } from './select-cluster.ts';
import { UnusableOperationError } from './unusable-operation.ts';

function select(finalizers: string[]) {
  const names = { name: 'wrong', namespace: 'ichor', uid: '1', generation: 1, resourceVersion: '1' };
  const operation = {
    metadata: { ...names, creationTimestamp: '2026-11-05T12:00:00Z', finalizers },
    spec: { clusterRef: { name: 'prod' }, type: 'ca-rotation', unknownField: true },
  };
  const client = { request: async ({ path }) => (path.endsWith('/wrong') ? operation : { kind: 'TalosCluster' }) };
  const invocation = { argument: 'wrong', options: { context: 'hub' }, environment: aCliEnvironment().environment };
  return selectCluster({ client, namespace: 'ichor' }, invocation, 'operation');
}

it('offers to delete an operation with an invalid spec, unless a controller has taken it', async () => {
  const error = await select([]).catch((thrown) => thrown);

  expect(error).toBeInstanceOf(UnusableOperationError);
  expect(error.advice).toContain('ichor operation abort wrong -n ichor --context hub');
  expect(await select([ROTATION_FINALIZER])).toEqual({ kind: 'TalosCluster' });
});
