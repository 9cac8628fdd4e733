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
  // Nothing in the cluster records the rotation, so the worker looks like the node that went back.
  'the only control plane is back on an old token when the cluster is imported': {
    check: 'old-secrets-stay-gone',
    journey: {
      seed: 31153,
      store: 'controller',
      cluster: { controlPlanes: 1, workers: 1, version: '1.14.1', shape: 'typed' },
      steps: [
        { do: 'rotate', only: ['bootstrap-token'], excludes: true },
        { do: 'revert-node', node: 'cp1' },
        { do: 'lose-store' },
      ],
    },
  },
  // The controller updates partial-rotation.yaml although the operation then blocks in Pending.
  'a leak response is repeated after an import, on a control plane that went back': {
    check: 'refusal-changes-nothing',
    journey: {
      seed: 90060,
      store: 'controller',
      cluster: { controlPlanes: 3, workers: 1, version: '1.14.1', shape: 'typed' },
      steps: [
        { do: 'backup' },
        { do: 'power-off', node: 'w1' },
        { do: 'leak', only: ['talos-token', 'bootstrap-token', 'cluster-identity'], excludes: true, triesFirst: true },
        { do: 'export' },
        { do: 'lose-store', importsExport: true },
        { do: 'revert-node', node: 'cp1' },
        { do: 'repeat' },
      ],
    },
  },
};
