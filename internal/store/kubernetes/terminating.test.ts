import { expect, it } from 'vitest';
import { ROTATION_FINALIZER } from '../../../api/v1alpha1/index.ts';
import { CLUSTER_FINALIZER } from '../../../api/v1alpha1/resources/index.ts';
import { releaseTerminating } from './terminating.ts';

const deletionTimestamp = '2026-11-05T12:00:00Z';

async function patchesWith(namespace) {
  const patches = [];
  const operation = {
    metadata: { name: 'rotate', deletionTimestamp, finalizers: ['example.com/other', ROTATION_FINALIZER] },
    spec: { clusterRef: { name: 'prod' } },
  };
  async function request({ method, path, body }) {
    if (method === 'PATCH') return patches.push([path.split('/').at(-1), body.metadata.finalizers]);
    if (path.endsWith('/talosoperations')) return { metadata: {}, items: [operation] };
    if (path.endsWith('/prod'))
      return { metadata: { name: 'prod', deletionTimestamp, finalizers: [CLUSTER_FINALIZER] } };
    return { metadata: namespace };
  }
  await releaseTerminating({ request }, { namespace: 'ichor', name: 'prod' });
  return patches;
}

it("removes only Ichor's finalizers from a TalosCluster and its operations when their namespace is being deleted", async () => {
  expect(await patchesWith({ deletionTimestamp })).toEqual([
    ['rotate', ['example.com/other']],
    ['prod', []],
  ]);
});

it("keeps Ichor's finalizers if a TalosCluster is being deleted but its namespace is not", async () => {
  expect(await patchesWith({})).toEqual([]);
});
