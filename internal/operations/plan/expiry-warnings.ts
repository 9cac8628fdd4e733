import { CA_TARGETS } from '../../../api/v1alpha1/index.ts';
import { caOf, type SecretsBundle } from '../../../pkg/bundle/index.ts';

/** A rotation takes an hour or so, but its hand-off may wait for people over a weekend. */
const SOON_MS = 7 * 86_400_000;

/** CAs that may end before a rotation does. No reason to refuse: a rotation is the only cure. */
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
