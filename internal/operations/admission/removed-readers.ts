import { removedReaders } from '../stale/bundle-readers.ts';
import type { Facts } from './facts.ts';
import type { Refusal } from './move.ts';
import { byHand } from './steps.ts';

/** Refuses to encrypt new secrets for a key that the owner has removed from the SOPS rule, but not from the bundle. */
export async function removedReaderRefusal({ store }: Pick<Facts, 'store'>): Promise<Refusal | undefined> {
  const removed = await removedReaders(store);
  if (removed === undefined) return undefined;
  const { keys, bundle, config, commands } = removed;
  return {
    reason: 'BundleUnavailable',
    message: `${keys} would open the new secrets in ${bundle}, though not listed in ${config}`,
    first: [
      byHand(`Remove the unlisted keys from the bundle, and then start again. Run: ${commands}`),
      byHand(`If they are safe, add them to the bundle's rule in ${config}, and then start again.`),
    ],
  };
}
