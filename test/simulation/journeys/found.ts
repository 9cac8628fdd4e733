import type { ClusterSpec, Journey, Step } from './journey.ts';

const SINGLE: ClusterSpec = { controlPlanes: 1, workers: 0, version: '1.14.1', shape: 'typed' };
const EARLY = { applies: 1, laterMs: 0 };

export function journey(steps: readonly Step[], cluster: Partial<ClusterSpec> = {}, store?: Journey['store']): Journey {
  return { seed: 1, store, cluster: { ...SINGLE, ...cluster }, steps };
}

/** Journeys that once failed, shrunk. They are written out, so that a change of the draw does not lose them. */
export const FOUND: Readonly<Record<string, Journey>> = {
  'a backup from an older copy': journey([
    { do: 'rotate', only: ['etcd-encryption'] },
    { do: 'restore-store', back: 1 },
    { do: 'backup' },
    { do: 'config-apply' },
  ]),
  'a lost rotation to a bundle': journey([
    { do: 'rotate', only: ['kubernetes'], to: 2, stop: 'hand-off' },
    { do: 'lose-store' },
    { do: 'repeat' },
  ]),
  'a worker that is excluded in mid-response': journey(
    [{ do: 'leak', only: ['cluster-identity'], stop: EARLY }, { do: 'cut-off', node: 'w1' }, { do: 'exclude' }],
    { workers: 1 },
  ),
  'an excluded worker after an import': journey(
    [{ do: 'cut-off', node: 'w1' }, { do: 'leak', only: ['cluster-identity'], excludes: true }, { do: 'lose-store' }],
    { workers: 1 },
  ),
  'a response to a bundle that is aborted and repeated': journey([
    { do: 'leak', only: ['cluster-identity', 'service-account'], to: 2, stop: { applies: 1, laterMs: 2_000 } },
    { do: 'abort' },
    { do: 'repeat' },
  ]),
  'a split response to a bundle': journey([{ do: 'leak', only: ['bootstrap-token'], to: 1 }]),
  'a second leak': journey([
    { do: 'leak', only: ['talos'], stop: 'hand-off' },
    { do: 'leak', only: ['talos'] },
  ]),
  'a leak of the bundle that is being rotated to': journey([
    { do: 'rotate', only: ['talos'], to: 2, stop: 'hand-off' },
    { do: 'leak', only: ['talos'], to: 2 },
  ]),
  'a full list of leaked secrets': journey([{ do: 'leak', only: ['cluster-identity'], fillsList: true }]),
  'the only control plane is lost': journey([
    { do: 'rotate', only: ['kubernetes'], stop: { applies: 2, laterMs: 2_000 } },
    { do: 'lose-node', node: 'cp1' },
  ]),
  'a reverted control plane that an import finds during a split response': journey(
    [{ do: 'leak', only: ['bootstrap-token'] }, { do: 'revert-node', node: 'cp2' }, { do: 'lose-store' }],
    { controlPlanes: 3 },
  ),
  'an export that is imported in the middle of a rotation': journey([
    { do: 'rotate', only: ['kubernetes'], stop: EARLY },
    { do: 'export' },
    { do: 'lose-store', importsExport: true },
    { do: 'repeat' },
  ]),
  'a split response with kubectl': journey([{ do: 'leak', only: ['bootstrap-token'] }], {}, 'controller'),
  'the bootstrap token of a rotation that neither the store nor a node remembers': journey([
    { do: 'rotate', only: ['bootstrap-token'], stop: { applies: 1, laterMs: 2_000 } },
    { do: 'revert-node', node: 'cp1' },
    { do: 'restore-store', back: 1 },
  ]),
  'the only control plane of a TalosCluster is back on a retired Talos CA': journey(
    [
      { do: 'rotate', only: ['talos'] },
      { do: 'revert-node', node: 'cp1' },
    ],
    {},
    'controller',
  ),
  'a worker that is approved between the parts of a split response': journey(
    [
      { do: 'power-off', node: 'w1' },
      { do: 'leak', only: ['service-account', 'kubernetes'], to: 1, excludes: true },
      { do: 'power-on' },
    ],
    { workers: 1 },
  ),
  'a leaked CA that Kubernetes and etcd share': journey([{ do: 'leak', only: ['talos'] }, { do: 'lose-store' }], {
    past: 'shared-ca',
  }),
  'a part of a response to a bundle is repeated after an import': journey([
    { do: 'leak', only: ['talos'], to: 2 },
    { do: 'lose-store' },
    { do: 'repeat' },
  ]),
  'a finished response to a bundle is repeated with kubectl after an import': journey(
    [
      { do: 'leak', only: ['talos-token', 'bootstrap-token', 'cluster-identity'], to: 2 },
      { do: 'lose-store' },
      { do: 'repeat' },
    ],
    {},
    'controller',
  ),
  'a lost rotation to a bundle had already switched': journey([
    { do: 'rotate', only: ['cluster-identity'], to: 2, stop: EARLY },
    { do: 'lose-store' },
    { do: 'repeat' },
  ]),
  'a restored store has a record, and no control plane accepts it': journey([
    { do: 'rotate', only: ['talos'], stop: 'hand-off' },
    { do: 'abort' },
    { do: 'rotate', only: ['talos'] },
    { do: 'restore-store', back: 2 },
  ]),
  'an import takes revoked secrets from the only control plane, and a worker has the newer ones': journey(
    [
      { do: 'leak', only: ['talos-token', 'bootstrap-token', 'cluster-identity'] },
      { do: 'revert-node', node: 'cp1' },
      { do: 'lose-store' },
    ],
    { workers: 1 },
  ),
  'a lost rotation to a Secret is finished from a directory': journey(
    [{ do: 'rotate', only: ['talos'], to: 2, stop: 'hand-off' }, { do: 'lose-store' }],
    {},
    'controller',
  ),
  'a Kubernetes CA rotation with a worker that is back on a revoked bootstrap token': journey(
    [
      { do: 'rotate', only: ['bootstrap-token'] },
      { do: 'revert-node', node: 'w1' },
      { do: 'rotate', only: ['kubernetes'] },
    ],
    { workers: 1 },
  ),
  'a Kubernetes CA rotation with kubectl and a revoked bootstrap token': journey(
    [
      { do: 'rotate', only: ['bootstrap-token'] },
      { do: 'revert-node', node: 'cp1' },
      { do: 'rotate', only: ['kubernetes'] },
    ],
    {},
    'controller',
  ),
  'a bundle Secret is restored without its operations': journey(
    [
      { do: 'rotate', only: ['talos-token', 'etcd-encryption'] },
      { do: 'restore-store', back: 1 },
      { do: 'config-apply' },
    ],
    {},
    'controller',
  ),
  'a directory is restored to before a rotation that is in Accepting': journey([
    { do: 'rotate', only: ['kubernetes'], stop: { applies: 1, laterMs: 2_000 } },
    { do: 'restore-store', back: 1 },
  ]),
  'a worker is back on a CA that the imported store never had': journey(
    [{ do: 'rotate', only: ['kubernetes'] }, { do: 'revert-node', node: 'w1' }, { do: 'lose-store' }],
    { workers: 1 },
  ),
  'a split response continues after an import, without a worker on an unknown CA': journey(
    [{ do: 'cut-off', node: 'w1' }, { do: 'leak', only: ['talos'], excludes: true }, { do: 'lose-store' }],
    { workers: 1 },
  ),
  'a control plane is back on a leaked Talos CA': journey(
    [
      { do: 'leak', only: ['talos'] },
      { do: 'revert-node', node: 'cp1' },
    ],
    { controlPlanes: 3 },
  ),
  'a finished rotation to a bundle is repeated while a worker is left out': journey(
    [
      { do: 'power-off', node: 'w1' },
      { do: 'rotate', only: ['cluster-identity'], to: 2, excludes: true },
      { do: 'repeat' },
    ],
    { workers: 1 },
  ),
  'a repair from a bundle with a revoked token': journey([
    { do: 'leak', only: ['talos-token', 'bootstrap-token', 'cluster-identity'] },
    { do: 'revert-node', node: 'cp1' },
    { do: 'lose-store' },
    { do: 'config-apply' },
  ]),
  'a cordon of the operation whose join record came with an export': journey(
    [
      { do: 'leak', only: ['talos-token', 'bootstrap-token', 'cluster-identity'], stop: EARLY },
      { do: 'export' },
      { do: 'lose-store', importsExport: true },
      { do: 'repeat' },
    ],
    { workers: 1, version: '1.13.9', shape: 'legacy' },
    'controller',
  ),
  'a control plane with aesgcm is replaced after an import in mid-rotation': journey(
    [
      { do: 'rotate', only: ['kubernetes-aggregator'], stop: EARLY },
      { do: 'lose-store' },
      { do: 'lose-node', node: 'cp2' },
    ],
    { controlPlanes: 3, past: 'aesgcm' },
  ),
  'a lost rotation of a CA that etcd shares': journey(
    [
      { do: 'rotate', only: ['kubernetes'], stop: { applies: 2, laterMs: 2_000 } },
      { do: 'lose-store' },
      { do: 'repeat' },
    ],
    { version: '1.12.4', shape: 'legacy', past: 'shared-ca' },
  ),
  'a split rotation to a bundle comes before a lost rotation is finished': journey([
    { do: 'rotate', only: ['kubernetes'], stop: { applies: 2, laterMs: 0 } },
    { do: 'lose-store' },
    { do: 'leak', only: ['talos-token', 'bootstrap-token', 'cluster-identity'], to: 2 },
  ]),
  'a worker is excluded during its reboot, and stays off': journey(
    [
      { do: 'leak', only: ['talos-token'], stop: { applies: 2, laterMs: 2_000 } },
      { do: 'power-off', node: 'w1' },
      { do: 'exclude' },
      { do: 'follow' },
    ],
    { workers: 2, version: '1.12.4', shape: 'legacy' },
  ),
  'the only control plane is back on all its old secrets': journey([
    { do: 'rotate' },
    { do: 'revert-node', node: 'cp1' },
  ]),
  'the only control plane is back on all its leaked secrets': journey(
    [{ do: 'leak' }, { do: 'revert-node', node: 'cp1' }],
    {},
    'controller',
  ),
  'the controller refuses a scheduled rotation from a restored Secret': journey(
    [
      { do: 'schedule' },
      { do: 'rotate', only: ['etcd-encryption'] },
      { do: 'change-token' },
      { do: 'restore-store', back: 1 },
      { do: 'export' },
      { do: 'restore-store', back: 1 },
      { do: 'backup' },
    ],
    {},
    'controller',
  ),
  'a repair starts before the only API server has loaded an old key': {
    seed: 4061,
    cluster: { controlPlanes: 1, workers: 0, version: '1.14.1', shape: 'typed' },
    steps: [
      { do: 'rotate', only: ['etcd-encryption'], excludes: true },
      { do: 'revert-node', node: 'cp1' },
      { do: 'lose-store', importsExport: true },
      { do: 'config-apply' },
    ],
    isFrugal: true,
  },
  'a control plane went back before an import in mid-rotation': {
    seed: 4064,
    cluster: { controlPlanes: 3, workers: 1, version: '1.14.1', shape: 'typed' },
    steps: [
      { do: 'leak', only: ['etcd-encryption'], to: 2, stop: { applies: 4, laterMs: 0 } },
      { do: 'revert-node', node: 'cp2' },
      { do: 'lose-store' },
      { do: 'revert-node', node: 'w1' },
      { do: 'config-apply' },
      { do: 'power-on' },
      { do: 'follow' },
      { do: 'rotate', only: ['etcd-encryption'], prunes: true },
    ],
    isFrugal: true,
  },
  'a restored Secret has the key record of an earlier rotation': {
    seed: 8011,
    store: 'controller',
    cluster: { controlPlanes: 1, workers: 0, version: '1.14.1', shape: 'typed' },
    steps: [
      { do: 'rotate', only: ['etcd-encryption'], stop: { applies: 2, laterMs: 0 }, excludes: true },
      { do: 'leak', only: ['etcd-encryption'], excludes: true, fillsList: true },
      { do: 'restore-store', back: 1 },
      { do: 'repeat' },
    ],
    isFrugal: true,
  },
  'a lost rotation to a bundle had reached its key on an aescbc cluster': {
    seed: 8034,
    store: 'controller',
    cluster: { controlPlanes: 1, workers: 0, version: '1.14.1', shape: 'legacy', past: 'aescbc' },
    steps: [
      { do: 'rotate', to: 2, stop: { applies: 2, laterMs: 10000 }, excludes: true },
      { do: 'lose-store' },
      { do: 'repeat' },
    ],
  },
  'a scheduled rotation starts while the status is read': {
    seed: 8101,
    store: 'controller',
    cluster: { controlPlanes: 1, workers: 0, version: '1.15.0', shape: 'legacy' },
    steps: [
      { do: 'schedule' },
      { do: 'rotate', only: ['etcd-encryption'], excludes: true },
      { do: 'edit-config', node: 'cp1' },
      { do: 'power-on' },
      { do: 'follow' },
      { do: 'rotate', only: ['etcd-encryption'], prunes: true },
    ],
  },
  'a directory from a hand-off is restored after two more rotations': {
    seed: 4468,
    cluster: { controlPlanes: 1, workers: 0, version: '1.14.1', shape: 'typed' },
    steps: [
      { do: 'rotate', only: ['kubernetes'], stop: 'hand-off', excludes: true },
      { do: 'backup' },
      { do: 'rotate', only: ['kubernetes'], stop: { applies: 3, laterMs: 0 }, excludes: true },
      { do: 'lose-store' },
      { do: 'repeat' },
      { do: 'restore-store', back: 2 },
      { do: 'backup' },
      { do: 'config-apply' },
    ],
  },
  'the only control plane goes back after an import in mid-rotation': {
    seed: 8382,
    store: 'controller',
    cluster: { controlPlanes: 1, workers: 0, version: '1.14.1', shape: 'typed' },
    steps: [
      { do: 'rotate', only: ['etcd-encryption'], stop: { applies: 3, laterMs: 2000 }, excludes: true },
      { do: 'lose-store' },
      { do: 'revert-node', node: 'cp1' },
      { do: 'restore-store', back: 1 },
      { do: 'backup' },
      { do: 'config-apply' },
    ],
    isFrugal: true,
  },
  'the bundle Secret and the only control plane both go back': {
    seed: 8454,
    store: 'controller',
    cluster: { controlPlanes: 1, workers: 0, version: '1.14.1', shape: 'typed', past: 'aesgcm' },
    steps: [
      { do: 'backup' },
      { do: 'rotate', only: ['talos-token', 'talos'], to: 1, excludes: true },
      { do: 'restore-store', back: 1 },
      { do: 'backup' },
      { do: 'config-apply' },
      { do: 'revert-node', node: 'cp1' },
      { do: 'config-apply' },
    ],
    isFrugal: true,
  },
  'a worker is back on a stray CA of a lost rotation': {
    seed: 8458,
    store: 'controller',
    cluster: { controlPlanes: 1, workers: 1, version: '1.15.0', shape: 'typed-etcd' },
    steps: [
      { do: 'backup' },
      {
        do: 'rotate',
        only: ['service-account', 'kubernetes'],
        to: 1,
        stop: { applies: 4, laterMs: 2000 },
        excludes: true,
      },
      { do: 'revert-node', node: 'w1' },
      { do: 'lose-store' },
      { do: 'config-apply' },
    ],
    isFrugal: true,
  },
  'a lost rotation of the Kubernetes CA on a node with a revoked bootstrap token': {
    seed: 4666,
    cluster: { controlPlanes: 1, workers: 0, version: '1.14.1', shape: 'typed' },
    steps: [
      { do: 'schedule' },
      { do: 'rotate', only: ['kubernetes'], stop: { applies: 2, laterMs: 10000 }, excludes: true },
      { do: 'revert-node', node: 'cp1' },
      { do: 'lose-store', importsExport: true },
      { do: 'repeat', stop: 'hand-off' },
    ],
    isFrugal: true,
  },
  'the second rotation after a lost one is refused': {
    seed: 4798,
    cluster: { controlPlanes: 1, workers: 0, version: '1.12.4', shape: 'legacy' },
    steps: [
      { do: 'rotate', only: ['service-account', 'bootstrap-token'], to: 2, stop: { applies: 1, laterMs: 10000 } },
      { do: 'lose-store', importsExport: true },
      { do: 'repeat' },
      { do: 'revert-node', node: 'cp1' },
      { do: 'lose-store', importsExport: true },
    ],
  },
  'a rotation ends while a config for a new node is written': {
    seed: 8644,
    store: 'controller',
    cluster: { controlPlanes: 1, workers: 1, version: '1.15.0', shape: 'typed-etcd' },
    steps: [
      { do: 'backup' },
      {
        do: 'leak',
        only: ['talos-token', 'bootstrap-token', 'cluster-identity'],
        stop: { applies: 2, laterMs: 0 },
        excludes: true,
      },
      { do: 'replace-node', node: 'w1' },
      { do: 'replace-node', node: 'cp1' },
      { do: 'cut-off', node: 'w1' },
      { do: 'exclude' },
      { do: 'follow' },
    ],
    isFrugal: true,
  },
  'a control plane went back to a stray Kubernetes CA before an import': {
    seed: 4988,
    cluster: { controlPlanes: 3, workers: 0, version: '1.14.1', shape: 'typed' },
    steps: [
      { do: 'rotate', only: ['kubernetes'], stop: { applies: 9, laterMs: 2000 }, excludes: true },
      { do: 'revert-node', node: 'cp3' },
      { do: 'lose-store', importsExport: true },
    ],
    isFrugal: true,
  },
  'a control plane is replaced in mid-rotation on a cluster without an identity': {
    seed: 5353,
    cluster: { controlPlanes: 3, workers: 0, version: '1.13.9', shape: 'legacy', past: 'no-identity' },
    steps: [
      { do: 'rotate', only: ['kubernetes'], stop: { applies: 5, laterMs: 2000 } },
      { do: 'lose-node', node: 'cp2' },
    ],
  },
  'the bundle Secret is restored in mid-rotation, and a leak is answered with the same source': {
    seed: 9271,
    store: 'controller',
    cluster: { controlPlanes: 1, workers: 0, version: '1.14.1', shape: 'typed' },
    steps: [
      { do: 'backup' },
      { do: 'rotate', only: ['kubernetes'], to: 1, stop: { applies: 1, laterMs: 10000 }, excludes: true },
      { do: 'restore-store', back: 1 },
      { do: 'config-apply' },
      { do: 'leak', only: ['kubernetes'], to: 1, stop: { applies: 3, laterMs: 2000 }, excludes: true },
    ],
    isFrugal: true,
  },
  'a rotation to a bundle is lost before an API server has loaded its key, and is repeated in two parts': {
    seed: 5034,
    cluster: { controlPlanes: 1, workers: 0, version: '1.14.1', shape: 'legacy', past: 'aescbc' },
    steps: [
      { do: 'backup' },
      { do: 'rotate', to: 2, stop: { applies: 2, laterMs: 0 }, excludes: true },
      { do: 'lose-store', importsExport: true },
      { do: 'repeat' },
    ],
    isFrugal: true,
  },
  'a directory in mid-rotation is restored after another rotation of the encryption key': {
    seed: 5064,
    cluster: { controlPlanes: 1, workers: 1, version: '1.14.1', shape: 'typed', past: 'aesgcm' },
    steps: [
      { do: 'rotate', only: ['etcd-encryption'], stop: { applies: 2, laterMs: 0 }, excludes: true },
      { do: 'leak', only: ['etcd-encryption'], excludes: true },
      { do: 'restore-store', back: 1 },
      { do: 'backup' },
    ],
    isFrugal: true,
  },
  'a control plane is lost with the store, just after the old bootstrap token was revoked': {
    seed: 4439,
    cluster: { controlPlanes: 3, workers: 0, version: '1.14.1', shape: 'typed', past: 'intermediate-ca' },
    steps: [
      { do: 'rotate', only: ['bootstrap-token'], stop: { applies: 1, laterMs: 2000 }, excludes: true },
      { do: 'lose-node', node: 'cp1' },
      { do: 'lose-node', node: 'cp1' },
      { do: 'lose-store' },
      { do: 'repeat' },
      { do: 'power-on' },
      { do: 'follow' },
      { do: 'rotate', only: ['bootstrap-token'] },
    ],
    isFrugal: true,
  },
  'one control plane goes back in mid-rotation, and the directory is restored': {
    seed: 5302,
    cluster: { controlPlanes: 3, workers: 0, version: '1.12.4', shape: 'legacy', past: 'owners-ca' },
    steps: [
      { do: 'rotate', only: ['talos'], stop: { applies: 7, laterMs: 0 }, excludes: true },
      { do: 'revert-node', node: 'cp1' },
      { do: 'lose-store', importsExport: true },
      { do: 'edit-config', node: 'cp3' },
      { do: 'config-apply', stop: 'hand-off' },
      { do: 'restore-store', back: 1 },
      { do: 'repeat' },
    ],
    isFrugal: true,
  },
  'the store leaks again during a response, and the user only resumes it': {
    seed: 4048,
    cluster: { controlPlanes: 1, workers: 1, version: '1.12.4', shape: 'legacy' },
    steps: [
      { do: 'backup' },
      {
        do: 'leak',
        only: ['talos-token', 'bootstrap-token', 'cluster-identity'],
        to: 1,
        stop: { applies: 2, laterMs: 2000 },
        excludes: true,
      },
      {
        do: 'leak',
        only: ['talos-token', 'bootstrap-token', 'cluster-identity'],
        to: 1,
        stop: { applies: 2, laterMs: 10000 },
        excludes: true,
      },
      { do: 'power-off', node: 'w1' },
      { do: 'exclude' },
      { do: 'power-on' },
    ],
  },
  'the first control plane is back on a revoked token when a lost rotation is imported': {
    seed: 30107,
    store: 'controller',
    cluster: { controlPlanes: 3, workers: 0, version: '1.15.0', shape: 'typed-etcd' },
    steps: [
      { do: 'schedule' },
      { do: 'leak', only: ['bootstrap-token'], excludes: true, fillsList: true },
      { do: 'replace-node', node: 'cp3' },
      { do: 'revert-node', node: 'cp1' },
      { do: 'lose-store' },
      { do: 'repeat' },
      { do: 'power-on' },
      { do: 'follow' },
      { do: 'rotate', only: ['bootstrap-token'] },
    ],
    isFrugal: true,
  },
  'a second response is refused while an excluded worker is cut off': {
    seed: 30094,
    store: 'controller',
    cluster: { controlPlanes: 1, workers: 2, version: '1.14.1', shape: 'typed' },
    steps: [
      { do: 'backup' },
      {
        do: 'leak',
        only: ['talos-token', 'bootstrap-token', 'cluster-identity'],
        stop: { applies: 2, laterMs: 0 },
        excludes: true,
      },
      { do: 'cut-off', node: 'w1' },
      { do: 'exclude' },
      {
        do: 'leak',
        only: ['talos-token', 'bootstrap-token', 'cluster-identity'],
        stop: { applies: 2, laterMs: 0 },
        triesFirst: true,
      },
      { do: 'power-on' },
      { do: 'follow' },
      { do: 'rotate', only: ['talos-token', 'bootstrap-token', 'cluster-identity'] },
    ],
  },
  'a response is refused for the source of the rotation ahead of it': {
    seed: 30131,
    store: 'controller',
    cluster: { controlPlanes: 1, workers: 0, version: '1.14.1', shape: 'typed' },
    steps: [
      { do: 'backup' },
      { do: 'rotate', only: ['etcd-encryption'], to: 1, stop: { applies: 1, laterMs: 10000 } },
      { do: 'leak', only: ['etcd-encryption'], to: 1, stop: { applies: 2, laterMs: 0 }, excludes: true },
    ],
    isFrugal: true,
  },
  'an excluded worker is the only node that needs a reboot for the Talos token': {
    seed: 21035,
    cluster: { controlPlanes: 1, workers: 1, version: '1.13.9', shape: 'legacy' },
    steps: [
      { do: 'cut-off', node: 'w1' },
      { do: 'rotate', only: ['cluster-identity'], to: 2, excludes: true },
      { do: 'revert-node', node: 'w1' },
      { do: 'config-apply' },
    ],
    isFrugal: true,
  },
  'a second leak is answered while a worker is not confirmed': {
    seed: 21050,
    cluster: { controlPlanes: 3, workers: 2, version: '1.14.1', shape: 'typed', past: 'shared-ca' },
    steps: [
      { do: 'power-off', node: 'w1' },
      { do: 'leak', only: ['bootstrap-token'], stop: { applies: 4, laterMs: 2000 }, excludes: true },
      { do: 'export' },
      { do: 'lose-store', importsExport: true },
      { do: 'repeat', stop: { applies: 1, laterMs: 0 } },
      { do: 'leak', only: ['bootstrap-token'], excludes: true },
      { do: 'replace-node', node: 'w2' },
    ],
  },
  'a directory in mid-rotation is restored after another rotation of the Talos CA': {
    seed: 21180,
    cluster: { controlPlanes: 1, workers: 0, version: '1.13.9', shape: 'legacy' },
    steps: [
      { do: 'rotate', only: ['talos'], stop: { applies: 2, laterMs: 0 }, excludes: true },
      { do: 'leak', only: ['talos'], triesFirst: true },
      { do: 'restore-store', back: 1 },
      { do: 'repeat' },
      { do: 'restore-store', back: 1 },
      { do: 'backup' },
      { do: 'rotate', only: ['talos'], stop: { applies: 1, laterMs: 0 }, excludes: true },
    ],
    isFrugal: true,
  },
};
