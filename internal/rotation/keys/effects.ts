import type { KeyStep } from '../../../api/v1alpha1/index.ts';
import type { Position } from './route.ts';

/** The actions that only key rotations have. */
export type KeyEffect =
  /** Creates and stores the new keys. It runs again if the requested encryption key changes during Accepting. */
  | { readonly kind: 'write-key-record' }
  | { readonly kind: 'write-fixture' }
  | { readonly kind: 'remove-fixture' }
  /** Scans etcd and rehearses the rewrite, before any node changes. */
  | { readonly kind: 'check-storage' }
  | { readonly kind: 'find-unreadable' }
  /** Compacts etcd. If Ichor cannot connect to etcd, it checks whether the API servers have compacted it. */
  | { readonly kind: 'compact-etcd' }
  | { readonly kind: 'defragment-etcd'; readonly machine: string }
  | { readonly kind: 'verify-purge' }
  /** Rewrites stored objects for a few seconds. */
  | { readonly kind: 'rewrite-objects'; readonly step: KeyStep }
  | { readonly kind: 'verify-tokens'; readonly step: KeyStep }
  | { readonly kind: 'verify-storage'; readonly step: KeyStep }
  /** Confirms in etcd that no object needs the keys that this step removes, and keeps a copy of the old ones. */
  | { readonly kind: 'release-keys'; readonly position: Position };

/** The actions that take as long as etcd is large, apart from those that store a mark first. */
export const LONG_EFFECTS: ReadonlySet<string> = new Set<KeyEffect['kind']>([
  'check-storage',
  'verify-storage',
  'release-keys',
  'verify-purge',
]);

/** Describes a key rotation action in words. */
export function wordsForKeyEffect(effect: KeyEffect): string {
  switch (effect.kind) {
    case 'write-key-record':
      return 'create the new keys and store them';
    case 'write-fixture':
      return 'write a test Secret under the current key';
    case 'remove-fixture':
      return 'delete the test Secrets';
    case 'check-storage':
      return 'check that every object in etcd can be read and rewritten';
    case 'find-unreadable':
      return 'look in etcd for objects that keep an API server from becoming ready';
    case 'compact-etcd':
      return 'compact etcd';
    case 'defragment-etcd':
      return `defragment etcd on ${effect.machine}`;
    case 'verify-purge':
      return 'try the old keys on a new snapshot of every etcd member';
    case 'rewrite-objects':
      return 'rewrite stored objects with the new key';
    case 'verify-tokens':
      return 'check tokens of the old and the new key on every API server';
    case 'verify-storage':
      return 'read and write a Secret through every API server, and check the key of every object in etcd';
    case 'release-keys':
      return 'check in etcd that no object needs the keys to be removed';
  }
}

/** Describes the config change that each key rotation step makes on a node. */
export const STEP_WORDS: Readonly<Record<Position, string>> = {
  Before: 'remove the new keys',
  Add: 'add the new keys for reading',
  Promote: 'switch to the new keys',
  Remove: 'remove the old keys',
  PromoteFinalName: "switch to the new encryption key's final name",
  RemoveTemporaryName: 'remove the temporary key name',
};
