import type { Limit } from '../tally.ts';
import { journey } from './found.ts';
import type { Journey } from './journey.ts';
import type { Outcome } from './travel.ts';

/** A failed journey. `text` is the name of the check and its message. */
export interface Failure {
  readonly text: string;
  readonly journey: Journey;
  readonly story: readonly string[];
}

/** A journey ends at its first failure, so this returns at most one. */
export function failuresOf(journey: Journey, { violation, story }: Outcome): Failure[] {
  return violation === undefined ? [] : [{ text: `${violation.check}: ${violation.message}`, journey, story }];
}

function hasInOrder(lines: readonly string[], patterns: readonly RegExp[]): boolean {
  let next = 0;
  for (const line of lines) if (patterns[next]?.test(line)) next += 1;
  return next === patterns.length;
}

/** Whether the journey took steps of these kinds in this order, with any others between them. */
function took({ story }: Failure, ...kinds: string[]): boolean {
  const patterns = kinds.map((kind) => new RegExp(`^--- \\{.*"do":"(${kind})".*\\}$`));
  return hasInOrder(story, patterns);
}

/** Whether these commands ran in this order. Each is matched as `ARGUMENTS => EXIT CODE`. */
function ran({ story }: Failure, ...commands: RegExp[]): boolean {
  const lines = story.flatMap((entry) => /^\$ ichor (.*)/.exec(entry)?.[1] ?? []);
  return hasInOrder(lines, commands);
}

const ENDS_ON_GENERATED = 'ends-on-given-bundle: the advice ended on a generated ';

/** Journeys that fail. `docs/development/known-limits.md` describes each. Move one to `FOUND` once it is fixed. */
export const LIMITS: Readonly<Record<string, Limit<Failure> & { readonly journey: Journey }>> = {
  // Fails because the API server needs a key that neither the store nor a node has. The status reports that server.
  'the only control plane is reverted to an old encryption key when the cluster is imported': {
    meets: ({ journey, text }) =>
      journey.isReckless === true && /^ends-clean: .* no node or store has a key that the data needs$/.test(text),
    journey: {
      ...journey([
        { do: 'rotate', only: ['etcd-encryption'] },
        { do: 'revert-node', node: 'cp1' },
        { do: 'lose-store' },
      ]),
      isReckless: true,
    },
  },
  // Fails because no operation starts until that API server is ready. The rotation record keeps the new key.
  'git removes the operation just after the only control plane got a new encryption config': {
    meets: (failure) =>
      failure.text.endsWith('keyrotation.yaml holds an unfinished rotation that has no operation') &&
      took(failure, 'rotate', 'revert-tracked') &&
      /Next: .*has not loaded the current encryption config/.test(failure.story.at(-1) ?? ''),
    journey: {
      seed: 270_010_015,
      cluster: { controlPlanes: 1, workers: 0, version: '1.14.1', shape: 'typed' },
      steps: [
        { do: 'rotate', only: ['etcd-encryption'], stop: { applies: 1, laterMs: 10_000 }, triesFirst: false },
        { do: 'revert-tracked', back: 1 },
      ],
      isFrugal: false,
    },
  },
  // Fails because only the owner can say whose CA that is, so the status names an option and no command.
  "leaked secrets remain, and the nodes trust a CA of the owner's": {
    meets: (failure) =>
      failure.text.startsWith('ends-clean: the advice ends with: Check failed: exposed: ') &&
      ['owners-ca', 'third-ca'].includes(failure.journey.cluster.past ?? '') &&
      !ran(failure, /--keep-trusted .* => 4$/) &&
      /Next: Ichor cannot rotate the secrets, because trusted, but not in the bundle/.test(failure.story.at(-1) ?? ''),
    journey: journey([{ do: 'leak', only: ['cluster-identity'], triesFirst: false, fillsList: false }], {
      past: 'owners-ca',
    }),
  },
  // Fails because the snapshot predates the leak, so neither the cluster nor a store knows that secrets have leaked.
  'etcd is restored from before a leak, and the store is lost without an export': {
    meets: (failure) =>
      failure.text.startsWith('ends-clean: the status is clean, but cp1 has the leaked ') &&
      took(failure, 'backup', 'leak', 'restore-etcd', 'lose-store') &&
      ran(failure, /^etcd backup decrypt .* => 0$/, /^cluster import (?!.*--secrets).* => 0$/),
    journey: {
      seed: 81,
      cluster: { controlPlanes: 1, workers: 0, version: '1.14.1', shape: 'legacy' },
      steps: [
        { do: 'backup' },
        { do: 'leak', only: ['kubernetes'], excludes: true, triesFirst: false, fillsList: false },
        { do: 'restore-etcd' },
        { do: 'lose-store', importsExport: true },
        { do: 'revert-node', node: 'cp1' },
        { do: 'config-apply' },
        { do: 'revert-node', node: 'cp1' },
        { do: 'lose-store', importsExport: false },
      ],
      isFrugal: false,
    },
  },
  // Fails because the second store's export lacks the first store's rotation record, so an import that compares the
  // export with the nodes refuses it.
  'a second store is imported in mid-rotation and exported': {
    meets: (failure) =>
      failure.text === 'backups-open: an export of the final store cannot be imported' &&
      took(failure, 'rotate|leak', 'copy-store', 'switch-store') &&
      failure.journey.steps.some((step) => step.do === 'copy-store' && step.imports) &&
      /error: the cluster is in the middle of a rotation, and \S+ does not hold/.test(failure.story.at(-1) ?? ''),
    journey: {
      seed: 50,
      store: 'controller',
      cluster: { controlPlanes: 1, workers: 0, version: '1.14.1', shape: 'typed' },
      steps: [
        { do: 'backup' },
        {
          do: 'rotate',
          only: ['etcd-encryption'],
          stop: { applies: 3, laterMs: 2000 },
          excludes: true,
          triesFirst: true,
        },
        { do: 'copy-store', imports: true },
        { do: 'switch-store' },
        { do: 'backup' },
      ],
      isFrugal: true,
    },
  },
  // Fails although the rotation record has the needed key: no operation can resume while the API server is not ready.
  'the only control plane is reverted to an old encryption key, and the bundle Secret is from mid-rotation': {
    meets: (failure) =>
      failure.text.startsWith('ends-clean: the advice ends with: ') &&
      failure.journey.cluster.controlPlanes === 1 &&
      failure.journey.steps.some((step) => 'stop' in step && step.stop !== undefined) &&
      took(failure, 'rotate|leak', 'restore-store') &&
      took(failure, 'rotate|leak', 'revert-node') &&
      /kube-apiserver on cp1: failing: informer-sync/.test(failure.story.at(-1) ?? ''),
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
  // Fails because no config shows that cp1 wrote objects under the key's final name. The rotation gives cp1 an earlier
  // step's config, which cannot read them, and blocks. The other API servers read everything.
  "the only node that wrote under the key's final name is reverted, and the rotation is resumed from an export": {
    meets: (failure) =>
      /^ends-clean: the advice ends with: blocked in \w+, ApiServerNotReady: .* informer-sync$/.test(failure.text) &&
      failure.journey.cluster.controlPlanes > 1 &&
      took(failure, 'rotate|leak', 'export', 'revert-node') &&
      ran(failure, /^cluster rotate .* => 130$/, /^cluster bundle-export /, /^cluster import .* --secrets .* => 0$/),
    journey: {
      seed: 50221,
      store: 'controller',
      cluster: { controlPlanes: 3, workers: 0, version: '1.14.1', shape: 'typed', past: 'intermediate-ca' },
      steps: [
        { do: 'backup' },
        { do: 'rotate', only: ['etcd-encryption'], stop: { applies: 9, laterMs: 0 }, excludes: true },
        { do: 'export' },
        { do: 'lose-store', importsExport: true },
        { do: 'revert-node', node: 'cp1' },
        { do: 'lose-store', importsExport: true },
        { do: 'power-on' },
        { do: 'follow' },
        { do: 'rotate', only: ['etcd-encryption'], prunes: true },
      ],
      isFrugal: true,
    },
  },
  // Fails because the restored store does not name the supplied bundle, so the advice is to generate new secrets.
  'the bundle Secret and the only control plane are both reverted after a rotation to a supplied bundle': {
    meets: (failure) =>
      failure.text.startsWith(ENDS_ON_GENERATED) &&
      failure.journey.store === 'controller' &&
      failure.journey.cluster.controlPlanes === 1 &&
      took(failure, 'rotate|leak', 'restore-store') &&
      took(failure, 'rotate|leak', 'revert-node'),
    journey: {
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
  },
  // Fails because an export does not name the supplied bundle, so the advice is to generate the remaining secrets.
  'only an export is left of a store that has rotated some secrets to a supplied bundle': {
    meets: (failure) =>
      failure.text.startsWith(ENDS_ON_GENERATED) &&
      ran(failure, / --to \S*own-\d/, /^cluster bundle-export .* => 0$/) &&
      took(failure, 'rotate|leak', 'use-export'),
    journey: {
      seed: 263630003,
      cluster: { controlPlanes: 1, workers: 0, version: '1.14.1', shape: 'typed' },
      steps: [
        { do: 'leak', only: ['cluster-identity'], to: 2, triesFirst: false, fillsList: false },
        { do: 'use-export' },
      ],
      isFrugal: false,
    },
  },
  // Fails because the history lists the supplied identity as used, but no node has it for the import to read.
  'the store of a cluster without an identity is lost during a rotation to a supplied bundle': {
    meets: (failure) =>
      /^advice-is-accepted: .* cluster\.secret: this cluster has used this secret before/.test(failure.text) &&
      failure.journey.cluster.past === 'no-identity' &&
      took(failure, 'rotate|leak', 'lose-store'),
    journey: {
      seed: 263630103,
      cluster: { controlPlanes: 1, workers: 0, version: '1.12.4', shape: 'legacy', past: 'no-identity' },
      steps: [
        { do: 'rotate', to: 1, stop: 'hand-off', triesFirst: false },
        { do: 'lose-store', importsExport: false },
      ],
      isFrugal: true,
    },
  },
  // Fails because the history lists the supplied key as used, and the bundle that was written back lacks it.
  'the store is lost after the switch to a supplied encryption key, and the old bundle is then written back': {
    meets: (failure) =>
      /^advice-is-accepted: .*encryptionsecret: this cluster has used this secret before/.test(failure.text) &&
      took(failure, 'rotate|leak', 'lose-store', 'write-back'),
    journey: {
      seed: 270_100_028,
      cluster: { controlPlanes: 1, workers: 0, version: '1.14.1', shape: 'typed' },
      steps: [
        { do: 'rotate', only: ['etcd-encryption'], to: 2, stop: { applies: 2, laterMs: 2000 }, triesFirst: false },
        { do: 'lose-store', importsExport: false },
        { do: 'write-back', back: 9 },
      ],
      isFrugal: true,
      folder: 'own-rules',
    },
  },
  // Fails because the times that show which pods have the new CA are gone, and the journey's user runs no kubectl.
  'a rotation of the Kubernetes CA is resumed from an export after it has restored kube-root-ca.crt': {
    meets: (failure) =>
      /^ends-clean: .* has not restarted since the Kubernetes CA was replaced, and an audit log/.test(failure.text) &&
      took(failure, 'rotate|leak', 'export', 'lose-store') &&
      failure.story.some((entry) => /resuming from the record[\s\S]* not restarted with the new/.test(entry)) &&
      !failure.story.some((entry) => /resuming from the record[\s\S]* restoring kube-root-ca/.test(entry)),
    journey: {
      seed: 270_100_015,
      store: 'controller',
      cluster: { controlPlanes: 1, workers: 0, version: '1.14.1', shape: 'typed' },
      steps: [
        { do: 'export' },
        { do: 'rotate', only: ['kubernetes'], stop: { applies: 2, laterMs: 0 }, triesFirst: false },
        { do: 'export' },
        { do: 'backup' },
        { do: 'lose-store', importsExport: true },
      ],
      isFrugal: true,
    },
  },
  // Fails because the repair is admitted, and only its guard refuses the old token. The abort names the right step.
  'the store and the only control plane are both reverted to an old bootstrap token, and a repair starts': {
    meets: (failure) =>
      /^ends-clean: .* blocked in Accepting, BundleMismatch: revoke-stale-tokens: .* has replaced/.test(failure.text) &&
      took(failure, 'rotate', 'restore-store|revert-tracked', 'config-apply') &&
      took(failure, 'rotate', 'revert-node', 'config-apply') &&
      failure.story.some((entry) => entry.includes('Next: Replace those secrets again.')),
    journey: {
      seed: 270_020_004,
      cluster: { controlPlanes: 1, workers: 0, version: '1.14.1', shape: 'typed' },
      steps: [
        { do: 'rotate', only: ['talos-token', 'bootstrap-token', 'cluster-identity'], excludes: false },
        { do: 'revert-node', node: 'cp1' },
        { do: 'revert-tracked', back: 3 },
        { do: 'config-apply' },
      ],
      isFrugal: false,
      folder: 'own-rules',
    },
  },
  // Fails because the advice is about the missing record, and has no command. The spare copy has the new secret.
  'git reverts a completed leak response to its last stage': {
    meets: (failure) =>
      failure.text.startsWith('ends-clean: the advice ends with: Check failed: exposed: ') &&
      took(failure, 'leak', 'revert-tracked') &&
      /unexported\S+ .* has keys that the bundle lacks[\s\S]* Finalizing, but this store lacks its new secrets/.test(
        failure.story.at(-1) ?? '',
      ),
    journey: {
      seed: 270_020_023,
      cluster: { controlPlanes: 1, workers: 0, version: '1.14.1', shape: 'typed' },
      steps: [
        { do: 'leak', only: ['cluster-identity'], stop: { applies: 1, laterMs: 2000 }, fillsList: false },
        { do: 'repeat' },
        { do: 'revert-tracked', back: 1 },
      ],
      isFrugal: false,
    },
  },
  // Fails because the controller takes over the interrupted repair, and holds the Lease that the advised command needs.
  'a repair is interrupted, and the controller then blocks on a worker that needs approval': {
    meets: (failure) =>
      /^advice-is-accepted: .* controller is working on this cluster$/.test(failure.text) &&
      ran(failure, /^config apply.* => 130$/, /^config apply --approve-node .* => 8$/),
    journey: {
      seed: 263630091,
      store: 'controller',
      cluster: { controlPlanes: 1, workers: 1, version: '1.14.1', shape: 'typed' },
      steps: [
        { do: 'backup' },
        { do: 'cut-off', node: 'w1' },
        { do: 'leak', only: ['bootstrap-token'], excludes: true, fillsList: false },
        { do: 'restore-etcd' },
        { do: 'config-apply' },
      ],
      isFrugal: false,
    },
  },
};
