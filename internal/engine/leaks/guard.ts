import { isRepair } from '../../../api/v1alpha1/index.ts';
import type { Secret } from '../../../pkg/pki/index.ts';
import { describeLeaks, revivedBy } from '../../rotation/leaks.ts';
import { readLeaks } from '../../store/leaked-secrets.ts';
import type { Actor } from '../act/actor.ts';
import { EffectRefusedError } from '../act/effect-error.ts';
import { secretsInConfig, secretsInReplacements } from './held.ts';

/** An effect would have put a leaked secret into use. Retrying does not help. */
export class LeakedSecretError extends EffectRefusedError {}

/** Throws {@link LeakedSecretError} for a config that must not be sent. */
export type LeakGuard = (before: string, after: string, where: string) => void;

/** The check that every rendered config passes: it must not make a leaked secret valid again. */
export async function leakGuard({ ports, observed }: Pick<Actor, 'ports' | 'observed'>): Promise<LeakGuard> {
  const leaked = await readLeaks(ports.store);
  // A restored etcd snapshot may be encrypted with a leaked key, and a repair moves its objects to the current one.
  const mayRead = isRepair(observed.observation.operation.spec);
  return (before, after, where) => {
    if (!leaked.some(({ revoked }) => revoked)) return;
    const change = { before: secretsInConfig(before, where), after: secretsInConfig(after, where) };
    const revived = revivedBy(leaked, change, mayRead);
    if (revived.length === 0) return;
    throw new LeakedSecretError(
      `nothing was sent: ${where} would make a leaked secret valid again: ${describeLeaks(revived)}`,
    );
  };
}

/** A bootstrap token is valid while it has a Secret, whatever the configs hold. Errors: {@link LeakedSecretError}. */
export async function refuseRevokedToken(
  { ports }: Pick<Actor, 'ports'>,
  bootstrapToken: Secret<'token'>,
): Promise<void> {
  const after = secretsInReplacements({ join: { bootstrapToken } });
  const revived = revivedBy(await readLeaks(ports.store), { before: [], after }, false);
  if (revived.length > 0)
    throw new LeakedSecretError(`the bundle holds a leaked token, which was not restored: ${describeLeaks(revived)}`);
}
