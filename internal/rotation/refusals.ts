import type { Context } from './context.ts';
import { blockedBy, type Decision } from './decision.ts';
import { hold } from './hold.ts';
import { someNames } from './names.ts';
import type { RefusalProof } from './observation.ts';

/** An attempt to use an old credential, as it is observed or stored. */
export type Probe = Readonly<Record<'what' | 'label' | 'outcome' | 'message', string>>;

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

/** A completion message, followed by the checks that were skipped or indirect. */
export function withCheckLimits(message: string, proofs: readonly Probe[] | undefined): string {
  return [message, unverifiedChecks(proofs), indirectChecks(proofs)].filter(Boolean).join('; ');
}

/** The clause of a completion message that names the endpoints that were skipped; absent if there were none. */
export function unverifiedChecks(proofs: readonly Probe[] = []): string | undefined {
  const left = untried(proofs).map(({ what, message }) => `${what}: ${message}`);
  return left.length === 0 ? undefined : `not verified, because unreachable: ${left.join('; ')}`;
}

/**
 * The clause of a completion message that names the endpoints that were verified only from what the nodes report. Absent
 * if there were none.
 */
export function indirectChecks(refusals: readonly Probe[] = []): string | undefined {
  const places = refusals.filter(({ outcome }) => outcome === 'indirect').map(({ label }) => label);
  return places.length === 0 ? undefined : `verified indirectly, from what the nodes report: ${someNames(places, 20)}`;
}

function untried(proofs: readonly Probe[]): readonly Probe[] {
  return proofs.filter((proof) => proof.outcome === 'unreachable');
}
