import type { Blocker } from '../decision.ts';
import type { Observation } from '../observation.ts';
import { isTrust } from './model.ts';

const ITEMS_IN_MESSAGE = 3;

/**
 * After a leak, blocks while nodes trust a CA or key that is not in the bundle, because it would stay trusted after the
 * rotation. The user must remove it or list it in `keepTrusted`.
 */
export function trustIsKnown({ access, operation }: Pick<Observation, 'access' | 'operation'>): Blocker | undefined {
  const unknown = (access?.items ?? []).filter(
    ({ kind, name }) => isTrust(kind) && !operation.spec.keepTrusted?.includes(name),
  );
  if (unknown.length > 0) {
    const named = unknown.slice(0, ITEMS_IN_MESSAGE).map(({ name, detail }) => `${name} (${detail})`);
    const more = unknown.length > named.length ? ` and ${unknown.length - named.length} more` : '';
    return { reason: 'UnknownTrust', message: `trusted, but not in the bundle: ${named.join(', ')}${more}` };
  }
  const unread = access?.unread.find(({ kinds }) => kinds.some(isTrust));
  return unread && { reason: 'UnknownTrust', message: `cannot check what is trusted in ${unread.message}` };
}
