import { CA_TARGETS } from '../../../api/v1alpha1/index.ts';
import { caOf, type SecretsBundle } from '../../../pkg/bundle/index.ts';

/**
 * The plan warns about a CA that expires within this time. A rotation takes an hour or so, but its hand-off may wait
 * for people over a weekend.
 */
const SOON_MS = 7 * 86_400_000;

/**
 * Warns about CAs that may expire before the rotation ends. This never blocks it, since only a rotation renews them.
 */
export function expiryWarnings(bundle: SecretsBundle, now: number): string[] {
  return CA_TARGETS.flatMap((target) => {
    const { notAfter } = caOf(bundle, target).certificate;
    if (notAfter - now > SOON_MS) return [];
    const at = new Date(notAfter).toISOString();
    return notAfter <= now
      ? `The ${target} CA expired at ${at}: certificates that it signed are rejected until you rotate it.`
      : `The ${target} CA expires at ${at}: its rotation must be past Issuing by then, or it may get stuck.`;
  });
}
