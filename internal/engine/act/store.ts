import { CA_TARGETS, type CaTarget } from '../../../api/v1alpha1/index.ts';
import { caOf, createRotationRecord } from '../../../pkg/bundle/index.ts';
import {
  type CertificateAndKey,
  createCa,
  isMlDsa,
  keyLabel,
  lintRotation,
  successorAlgorithm,
  successorName,
} from '../../../pkg/pki/index.ts';
import { changesOf } from '../material.ts';
import { givenBundle } from '../source/bundle.ts';
import type { Actor } from './actor.ts';
import { alreadyAccepted } from './already-accepted.ts';
import { EffectRefusedError } from './effect-error.ts';

/** Stores the new CAs, generated or from the source bundle. After this the targets are fixed. */
export async function writeRecord(actor: Actor, targets: readonly CaTarget[]): Promise<void> {
  const { state } = actor.observed;
  // An operation uses one set of keys, so an existing rotation record is reused and never regenerated.
  if (state.record !== undefined) return;
  const now = actor.ports.clock.now();
  const given = await givenBundle(actor);
  const made: Partial<Record<CaTarget, CertificateAndKey>> = {};
  for (const target of CA_TARGETS.filter((each) => targets.includes(each)))
    made[target] = given ? caOf(given, target) : await actor.newCa(target, now, caOf(state.bundle, target));
  const record = createRotationRecord(state.bundle, made, { operation: actor.owner });
  const changes = changesOf({ ...state, record });
  const problems = lintRotation(changes, { now });
  if (problems.length > 0) throw new EffectRefusedError(problems.map((problem) => problem.message).join('; '));
  const acceptedBy = given ? await alreadyAccepted(actor, changes) : {};
  await actor.ports.store.writeRecord({ ...record, ...(Object.keys(acceptedBy).length > 0 && { acceptedBy }) });
}

/** A machine whose clock is a little behind must not find the new CA not yet valid. */
const BACKDATE_MS = 300_000;

/**
 * Generates a root CA as Talos would. It keeps the algorithm of `old`, because a client may support no other. An ML-DSA
 * key keeps the PEM label too, because the old key is the only proof of which label this Talos reads.
 */
export function newCa(target: CaTarget, now: number, old: CertificateAndKey): Promise<CertificateAndKey> {
  const algorithm = successorAlgorithm(old.certificate);
  return createCa(target, {
    now,
    backdateMs: BACKDATE_MS,
    algorithm,
    keyLabel: isMlDsa(algorithm) ? keyLabel(old.key) : undefined,
    commonName: successorName(old.certificate),
  });
}
