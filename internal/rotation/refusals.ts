import type { Context } from './context.ts';
import { blockedBy, type Decision } from './decision.ts';
import { hold } from './hold.ts';
import type { RefusalProof } from './observation.ts';

/** An attempt to use an old credential, as it is observed or stored. */
export type Probe = Readonly<Record<'what' | 'outcome' | 'message', string>>;

/** Waits or blocks unless every endpoint refused the old secret that was tried on it. */
export function allRefused(context: Context, proofs: readonly RefusalProof[]): Decision | undefined {
  const accepted = proofs.find((proof) => proof.outcome === 'accepted');
  if (accepted !== undefined) {
    return blockedBy({
      reason: 'OldCredentialAccepted',
      message: `${accepted.what}: ${accepted.message}; expected it to be refused`,
    });
  }
  const unknown = proofs.find((proof) => proof.outcome === 'unknown') ?? untried(proofs)[0];
  if (unknown === undefined) return undefined;
  const decision = hold(context, {
    reason: 'ProvingRefusal',
    message: `${unknown.what}: ${unknown.message}`,
    subject: { error: unknown.message },
  });
  // An endpoint may just be restarting. If it stays unreachable, it is skipped only if the spec allows that.
  const isReported = context.observation.operation.spec.unreachableEndpoints === 'Report';
  return unknown.outcome === 'unreachable' && decision.kind === 'blocked' && isReported ? undefined : decision;
}

/** The clause of a completion message that names the endpoints that were skipped; empty if there were none. */
export function unverifiedChecks(proofs: readonly Probe[] = []): string {
  const left = untried(proofs).map(({ what, message }) => `${what}: ${message}`);
  return left.length === 0 ? '' : `; not verified, because unreachable: ${left.join('; ')}`;
}

function untried(proofs: readonly Probe[]): readonly Probe[] {
  return proofs.filter((proof) => proof.outcome === 'unreachable');
}
