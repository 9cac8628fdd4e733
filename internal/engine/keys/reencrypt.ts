import { directoryOf, storedKeyOf } from '../../../pkg/etcd/census.ts';
import { directoriesOf, type EtcdEntry, keyThatOpens, readSnapshot, reencrypt } from '../../../pkg/etcd/index.ts';
import { resolveResources } from '../../../pkg/kube/index.ts';
import { cipherLabel, type EncryptionLayout, isLocalKey } from '../../../pkg/machineconfig/index.ts';
import type { EncryptionKey } from '../../../pkg/pki/index.ts';
import { ciphersOf, includesCipher } from '../../rotation/keys/adopt.ts';
import { ciphersFor, keyedResources } from '../../rotation/keys/resources.ts';
import { type EtcdDialer, openEtcd } from './etcd-port.ts';
import { currentLayouts, isReadWith, knownKeys, prefixOf, withSnapshot } from './scan.ts';

/** An object that no API server could decrypt, and what became of it. */
export interface UnreadableObject {
  /** Its key in etcd. */
  readonly key: string;
  /** The provider and name of the encryption key that the stored value refers to. */
  readonly from: string;
  /** The key that it is now under, or would be after a dry run. */
  readonly to?: string;
  /** Why it stays unreadable. */
  readonly problem?: string;
}

/**
 * Finds the objects that only a retired key can decrypt, and re-encrypts them with a key that every control plane has.
 * It writes directly to etcd, because the Kubernetes API can neither read nor delete them. Their contents do not
 * change.
 */
export async function reencryptUnreadable(dialer: EtcdDialer, dryRun: boolean): Promise<UnreadableObject[]> {
  const keys = await knownKeys(dialer);
  const layouts = await currentLayouts(dialer);
  const loaded = layouts.flatMap(ciphersOf);
  const prefix = prefixOf(dialer.context);
  const unreadable = (entry: EtcdEntry): { readonly from: string; readonly isKnown: boolean } | undefined => {
    const stored = storedKeyOf(entry.value);
    if (!entry.key.startsWith(prefix) || stored.provider === 'identity') return undefined;
    const openedBy = keyThatOpens(keys, entry);
    if (isReadWith({ ...stored, ...(openedBy && { openedBy }) }, loaded)) return undefined;
    return { from: cipherLabel({ provider: stored.provider, name: stored.keyName }), isKnown: openedBy !== undefined };
  };
  const found = await withSnapshot(dialer, async (chunks) => {
    const objects = [];
    for await (const entry of readSnapshot(chunks)) {
      const object = unreadable(entry);
      if (object !== undefined) objects.push({ key: entry.key, ...object });
    }
    return objects;
  });
  if (found.length === 0) return [];

  const writers = await commonKeys(dialer, layouts);
  const opened = await openEtcd(dialer);
  using etcd = typeof opened === 'string' ? undefined : opened;
  const results: UnreadableObject[] = [];
  for (const { key, from, isKnown } of found.sort((a, b) => a.key.localeCompare(b.key))) {
    const to = writers.get(directoryOf(key, prefix));
    if (!isKnown) results.push({ key, from, problem: 'no key that Ichor has opens it' });
    else if (to === undefined) results.push({ key, from, problem: 'the control planes share no local key for it' });
    else if (etcd === undefined) results.push({ key, from, problem: String(opened) });
    else if (dryRun || (await etcd.update(key, (entry) => unreadable(entry) && reencrypt(entry, keys, to))))
      results.push({ key, from, to: cipherLabel(to) });
    else results.push({ key, from, problem: 'it changed meanwhile; run the command again' });
  }
  return results;
}

/** For each resource's path in etcd, the first encryption key that every control plane has for that resource. */
async function commonKeys(
  { session, context: { nodes } }: EtcdDialer,
  layouts: readonly EncryptionLayout[],
): Promise<Map<string, EncryptionKey | undefined>> {
  const patterns = [...new Set(layouts.flatMap(keyedResources))];
  const resources = await session.anyKube(nodes, (client) => resolveResources(client, patterns));
  return new Map(
    resources.flatMap((resource) => {
      const [first = [], ...others] = layouts.map((layout) => ciphersFor(layout, resource.name));
      const common = first.filter(isLocalKey).find((key) => others.every((ciphers) => includesCipher(ciphers, key)));
      return directoriesOf(resource).map((directory) => [directory, common]);
    }),
  );
}
