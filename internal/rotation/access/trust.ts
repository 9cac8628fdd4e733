import { nodeList } from '../clients/limits.ts';
import type { AccessItem } from './model.ts';
import { type NodeTrust, trustedBy } from './targets.ts';

/** Fingerprints of what the bundle and a rotation in progress hold, by target. */
export type KnownTrust = Readonly<Record<string, readonly string[]>>;

/** The CAs and keys that a node trusts and the store doesn't hold for that purpose. */
export function unknownTrust(configs: readonly NodeTrust[], known: KnownTrust): AccessItem[] {
  const found = new Map<string, Omit<AccessItem, 'detail'> & { readonly what: string; readonly nodes: Set<string> }>();
  for (const config of configs) {
    for (const { target, fingerprint, subject } of trustedBy(config)) {
      if (known[target]?.includes(fingerprint)) continue;
      const isKey = subject === undefined;
      const entry = found.get(`${target} ${fingerprint}`) ?? {
        kind: isKey ? 'service-account-key' : 'trusted-ca',
        name: fingerprint.slice(0, 16),
        what: isKey ? 'public key' : `${target} CA${subject ? ` (${subject})` : ''}`,
        nodes: new Set<string>(),
      };
      entry.nodes.add(config.node);
      found.set(`${target} ${fingerprint}`, entry);
    }
  }
  return [...found.values()].map(({ kind, name, what, nodes }) => ({
    kind,
    name,
    detail: `${what}, accepted on ${nodeList([...nodes].sort())}`,
  }));
}
