import { CA_TARGETS, type CaTarget } from '../../../api/v1alpha1/index.ts';
import { TARGETS } from '../ca/targets/index.ts';
import { isKnown } from '../context.ts';
import { repairOf, type Seen } from './model.ts';

/** The ConfigMap from which extension API servers learn whom to trust. */
export const AUTHENTICATION = 'kube-system/extension-apiserver-authentication';

/**
 * The CAs in extension-apiserver-authentication that are revoked, or that no control plane accepts. API servers never
 * remove one, so a restored snapshot keeps the CAs of its time, whether or not the store has a record of them.
 */
export function oldPublishedCas(seen: Seen): { readonly target: CaTarget; readonly fingerprint: string }[] {
  const { machines, kubernetes } = seen.observation;
  const published = kubernetes.authentication?.known ? kubernetes.authentication.value : undefined;
  if (!published?.present) return [];
  const { revoked, current } = repairOf(seen);
  const planes = machines.filter(({ role }) => role === 'controlplane');
  return CA_TARGETS.flatMap((target) => {
    const { published: field, accepted } = TARGETS[target];
    const isAccepted = (ca: string): boolean =>
      ca === current[target] ||
      planes.some((node) => !isKnown(node) || accepted(node.talos.value.pki).some((each) => each === ca));
    const old = (field === undefined ? [] : published[field]).filter((ca) => revoked.has(ca) || !isAccepted(ca));
    return old.map((fingerprint) => ({ target, fingerprint }));
  });
}

/**
 * Whether an old secret that is still in effect shows that etcd was restored from a snapshot. Secrets that an aborted
 * rotation can leave behind do not count.
 */
export function showsRestore(seen: Seen): boolean {
  const { oldTokenIds, revoked, withOldKeys = [], keyNames } = repairOf(seen);
  const hasOldKey = withOldKeys.length > 0 && keyNames === undefined;
  const hasOldCa = oldPublishedCas(seen).some(({ fingerprint }) => revoked.get(fingerprint) !== 'abandoned');
  return hasOldCa || hasOldKey || (oldTokenIds?.known === true && oldTokenIds.value.length > 0);
}

/** Fingerprints of encryption keys and KMS providers. In a config's list, the one that writes is first. */
export interface KeyLists {
  /** The key fingerprints in each control plane's config, by node name. */
  readonly nodes: ReadonlyMap<string, readonly string[]>;
  readonly current: readonly string[];
  readonly retired: readonly string[];
  /** The keys of the bundle. With a KMS, they are not among the current ones. */
  readonly stored: readonly string[];
}

/**
 * The control planes with a retired key that can be removed only after the objects in etcd are rewritten. Empty if a
 * key is unknown. Also empty if another control plane shows that the current keys are in use, because the config can
 * then simply be restored.
 */
export function planesWithOldKeys({ nodes, current, retired, stored }: KeyLists): string[] {
  const lists = [...nodes.values()];
  const known = [...current, ...retired, ...stored];
  if (!lists.every((keys) => keys.every((key) => known.includes(key)))) return [];
  const behind = [...nodes].filter(([, keys]) =>
    keys.some((key) => retired.includes(key) && (!current.includes(key) || keys[0] !== current[0])),
  );
  const isEverywhere = lists.every((keys) => keys.includes(current[0] ?? ''));
  return behind.length === nodes.size || isEverywhere ? behind.map(([name]) => name) : [];
}
