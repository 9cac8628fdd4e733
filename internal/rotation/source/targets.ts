import type { CaTarget } from '../../../api/v1alpha1/index.ts';
import { keyFamily } from '../../../pkg/pki/index.ts';
import type { SourceCa } from './model.ts';

/** Whether this is the Talos CA. */
export function isTalosCa(ca: SourceCa): boolean {
  return ca.target === 'talos';
}

/** Whether this is the Talos CA, and the source gives it another type of key. */
export function changesTalosKeyType(ca: SourceCa): boolean {
  return isTalosCa(ca) && keyFamily(ca.new) !== keyFamily(ca.old);
}

/** Whether pods verify the API server with one of these CAs. */
export function isGivenToPods(targets: readonly CaTarget[]): boolean {
  return targets.includes('kubernetes');
}
