import { journey } from './found.ts';
import type { Journey } from './journey.ts';

/** Journeys that fail, with the check that they fail. Move one to `FOUND` when the product is fixed. */
export const LIMITS: Readonly<Record<string, { readonly check: string; readonly journey: Journey }>> = {
  // The status reports the API server, but neither the store nor a node has the key that it needs.
  'the only control plane is back on an old encryption key when the cluster is imported': {
    check: 'ends-clean',
    journey: {
      ...journey([
        { do: 'rotate', only: ['etcd-encryption'] },
        { do: 'revert-node', node: 'cp1' },
        { do: 'lose-store' },
      ]),
      isReckless: true,
    },
  },
  // Ichor is not told of the second leak, so it takes the worker for one that has the new secrets.
  'the store leaks again during a response, and the user only resumes it': {
    check: 'excluded-get-nothing',
    journey: {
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
  },
  // The abort removes a copy of a source bundle that came back with the Secret, and that no operation needs.
  'a refused operation is deleted after the bundle Secret was restored': {
    check: 'refusal-changes-nothing',
    journey: {
      seed: 8064,
      store: 'controller',
      cluster: { controlPlanes: 1, workers: 0, version: '1.14.1', shape: 'typed' },
      steps: [
        { do: 'edit-config', node: 'cp1' },
        { do: 'rotate', only: ['etcd-encryption'], to: 1, stop: { applies: 3, laterMs: 2000 }, excludes: true },
        { do: 'leak', only: ['etcd-encryption'], to: 1 },
        { do: 'restore-store', back: 1 },
        { do: 'revert-node', node: 'cp1' },
        { do: 'lose-store', importsExport: true },
        { do: 'repeat' },
      ],
      isFrugal: true,
    },
  },
  // The imported bundle has the revoked token, so the kubelet of the replacement cannot register.
  'a control plane is lost with the store, just after the old bootstrap token was revoked': {
    check: 'ends-clean',
    journey: {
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
  },
  // The user stops the blocked command, so the two stores are lost at different steps and end on different secrets.
  'a disruption budget blocks a leak response in a directory, but not with the controller': {
    check: 'stores-end-alike',
    journey: {
      seed: 8326,
      store: 'controller',
      cluster: { controlPlanes: 1, workers: 1, version: '1.14.1', shape: 'typed' },
      steps: [
        { do: 'power-off', node: 'w1' },
        { do: 'leak', only: ['kubernetes'], to: 1, triesFirst: true, excludes: true },
        { do: 'lose-store' },
        { do: 'repeat' },
      ],
    },
  },
  // join-config refuses a config from the bundle, because the nodes have another token.
  'a control plane is added after the owner changed the Talos token in mid-rotation': {
    check: 'new-node-gets-config',
    journey: {
      seed: 4629,
      cluster: { controlPlanes: 3, workers: 0, version: '1.12.4', shape: 'legacy' },
      steps: [
        { do: 'backup' },
        { do: 'rotate', only: ['bootstrap-token'], to: 2, stop: { applies: 2, laterMs: 10000 }, excludes: true },
        { do: 'lose-node', node: 'cp2' },
        { do: 'abort' },
        { do: 'repeat' },
        { do: 'change-token' },
        { do: 'backup' },
        { do: 'power-on' },
        { do: 'follow' },
        { do: 'rotate', only: ['bootstrap-token'] },
      ],
    },
  },
  // The first part records the key as used, so the advised second part is refused.
  'a rotation to a bundle is lost before an API server has loaded its key, and is repeated in two parts': {
    check: 'ends-clean',
    journey: {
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
  },
  // The operation blames a change outside Ichor, and does not say that the store is outdated.
  'a directory in mid-rotation is restored after another rotation of the encryption key': {
    check: 'ends-clean',
    journey: {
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
  },
  // Only the CLI offers to rotate the other targets, so the stores end on different secrets.
  'a rotation is refused for one of its targets': {
    check: 'stores-end-alike',
    journey: {
      seed: 9034,
      store: 'controller',
      cluster: { controlPlanes: 1, workers: 0, version: '1.12.4', shape: 'legacy' },
      steps: [
        { do: 'backup' },
        { do: 'rotate', only: ['etcd-encryption', 'cluster-identity'], excludes: true },
        { do: 'revert-node', node: 'cp1' },
        { do: 'repeat' },
      ],
    },
  },
  // The user takes the advice for control planes that all went back, and cp1 stays cut off.
  'one control plane goes back in mid-rotation, and the directory is restored': {
    check: 'ends-clean',
    journey: {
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
  },
  // The restored Secret lacks the record, so Ichor does not know that it has stored the CA of that source.
  'the bundle Secret is restored in mid-rotation, and a leak is answered with the same source': {
    check: 'success-is-true',
    journey: {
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
  },
};
