import { edit, type Mutant } from './mutant.ts';

/** Bugs that were chosen from the product's code alone, without reading the checks or the scenarios. */
export const BLIND_MUTANTS: readonly Mutant[] = [
  {
    name: 'an abort discards the new join secrets while only some nodes have them',
    huntedBy: 'search',
    loses: 'a secret',
    edits: [
      edit('internal/rotation/join/track.ts', 'machines.some((node) => heldBy(', 'machines.every((node) => heldBy('),
    ],
  },
  {
    name: 'an abort leaves the old join secrets on a node that got an old config during the rollback',
    huntedBy: 'search',
    edits: [
      edit(
        'internal/rotation/join/track.ts',
        'isReverted = context.observation.machines.some(',
        'isReverted = context.observation.machines.every(',
      ),
    ],
  },
  {
    name: 'the last scan of etcd looks for the keys that a step adds, and not for those that it removes',
    huntedBy: 'search',
    loses: 'data',
    edits: [
      edit(
        'internal/engine/keys/store.ts',
        'keysLost(layoutAt(route, from), layoutAt(route, position))',
        'keysLost(layoutAt(route, position), layoutAt(route, from))',
      ),
    ],
  },
  {
    name: 'an abort in Pending removes the record that the operation took over from another one',
    huntedBy: 'search',
    loses: 'a secret',
    edits: [
      edit(
        'internal/rotation/abort.ts',
        "were kept`;\n    return act({ kind: 'abandon', uncordon: cordoned, keepsRecord: true }",
        "were kept`;\n    return act({ kind: 'abandon', uncordon: cordoned }",
      ),
    ],
  },
  {
    name: 'a node is rebooted although it has lost its time server or staged an upgrade since the start',
    huntedBy: 'search',
    edits: [edit('internal/rotation/gates/index.ts', 'etcdPkiLoaded, safeToReboot]', 'etcdPkiLoaded]')],
  },
  {
    name: 'the new Kubernetes CA issues before the kubelets have given it to running pods',
    huntedBy: 'search',
    edits: [
      edit(
        'internal/rotation/ca/stages/root-ca-bundle.ts',
        'Math.max(a, b), Date.parse(status.changedAt))',
        'Math.min(a, b), 0)',
      ),
    ],
  },
  {
    name: 'an export lacks the keys that open the backups of an earlier cluster identity',
    huntedBy: 'journeys',
    loses: 'data',
    edits: [
      edit(
        'internal/store/merge-documents.ts',
        '(each) => each !== HISTORY_DOCUMENT)',
        '(each) => each !== HISTORY_DOCUMENT && each !== BACKUP_KEYS_DOCUMENT)',
      ),
    ],
  },
  {
    name: 'pruning discards a retired encryption key that a listed backup needs',
    huntedBy: 'journeys',
    loses: 'data',
    edits: [
      edit(
        'internal/store/retired-keys.ts',
        'backup.keys.map(({ fingerprint }) => fingerprint)',
        'backup.keys.map(({ name }) => name)',
      ),
      // Few journeys export before they prune, so count every key as exported.
      edit('internal/store/retired-keys.ts', '(await store.exportedKeys?.()) ?? []', 'all.map(cipherFingerprint)'),
    ],
  },
  {
    name: 'the patch for a restore writes with the retired key of the backup',
    huntedBy: 'journeys',
    edits: [
      edit(
        'internal/operations/backup/decrypt.ts',
        'currentEncryption(currentLayout, stored)',
        'currentEncryption(layout, stored)',
      ),
    ],
  },
  {
    name: 'config apply forgets the reboot of a control plane whose running etcd still trusts a retired CA',
    huntedBy: 'journeys',
    edits: [
      edit(
        'internal/rotation/repair/record.ts',
        '[...needingReboot(context), ...down].map(bootOf)',
        'down.map(bootOf)',
      ),
      edit('internal/rotation/repair/record.ts', 'needingReboot, servesEtcdAndApi,', 'servesEtcdAndApi,'),
    ],
  },
  {
    name: 'a restarted controller does not take up an operation that is being deleted',
    huntedBy: 'controller-journeys',
    edits: [
      edit(
        'internal/controller/operation/order.ts',
        'finalizers.includes(ROTATION_FINALIZER) ||',
        'finalizers.includes(ROTATION_FINALIZER) &&',
      ),
    ],
  },
];
