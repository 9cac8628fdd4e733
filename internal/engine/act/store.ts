import { CA_TARGETS, type CaTarget } from '../../../api/v1alpha1/index.ts';
import { caOf, createRotationRecord } from '../../../pkg/bundle/index.ts';
import {
  type CertificateAndKey,
  createCa,
  lintRotation,
  strongerAlgorithm,
  successorAlgorithm,
  successorName,
} from '../../../pkg/pki/index.ts';
import { makesStrongerCas } from '../../rotation/ca/key-types.ts';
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
  const isStronger = makesStrongerCas(actor.observed.observation);
  const made: Partial<Record<CaTarget, CertificateAndKey>> = {};
  for (const target of CA_TARGETS.filter((each) => targets.includes(each)))
    made[target] = given ? caOf(given, target) : await actor.newCa(target, now, caOf(state.bundle, target), isStronger);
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
 * Generates a root CA as Talos would. It keeps the algorithm of `old`, because a client may support no other, unless
 * `isStronger` says that the cluster's Talos has retired that algorithm.
 */
export function newCa(
  target: CaTarget,
  now: number,
  old: CertificateAndKey,
  isStronger: boolean,
): Promise<CertificateAndKey> {
  const stronger = isStronger ? strongerAlgorithm(old.certificate) : undefined;
  return createCa(target, {
    now,
    backdateMs: BACKDATE_MS,
    algorithm: stronger ?? successorAlgorithm(old.certificate),
    commonName: successorName(old.certificate),
  });
}
