import type { LeafProfile } from '../../pkg/pki/index.ts';

/** A certificate for probing which CA a server or client trusts. It has no rights in Talos or Kubernetes. */
export function probeProfile({
  now,
  usage,
}: {
  readonly now: number;
  readonly usage: 'client' | 'server';
}): LeafProfile {
  return { subject: { cn: 'ichor-probe' }, usages: [usage], validityMs: 3_600_000, now };
}
