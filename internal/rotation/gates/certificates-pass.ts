import type { Context } from '../context.ts';
import type { Blocker } from '../decision.ts';

/** The old and new CAs must pass every check of `pkg/pki` before they are distributed. */
export function certificatesPass(context: Context): Blocker | undefined {
  const { problems } = context.observation.store;
  return problems.length === 0 ? undefined : { reason: 'CertificateRefused', message: problems.join('; ') };
}
