import {
  CA_TARGETS,
  isCaTarget,
  type TalosOperation,
  type Target,
  targetsOfOperation,
} from '../../../api/v1alpha1/index.ts';
import type { LeakedSecret } from '../../../api/v1alpha1/leaked-secrets.ts';
import {
  caOf,
  differingTargets,
  fieldOf,
  otherThan,
  type SecretsBundle,
  successorProblems,
} from '../../../pkg/bundle/index.ts';
import { usedValues } from '../../rotation/history/order.ts';
import { type HeldSecret, leakedAmong } from '../../rotation/leaks.ts';
import type { SourceProblem, SourceReading } from '../../rotation/source/model.ts';
import { readChanges } from '../../store/changes.ts';
import { readJoinRecord } from '../../store/join-record.ts';
import { readKeyRecord } from '../../store/key-record.ts';
import { straysOf } from '../../store/lost-rotation.ts';
import { readReplacedKeys } from '../../store/retired-keys.ts';
import { readSetAside } from '../../store/source-bundle.ts';
import { publishedIn } from '../history/published.ts';
import { leakedSecrets } from '../leaks/declare.ts';
import { knownLeaks } from '../leaks/exposure.ts';
import { encryptionKey, secretsInBundle } from '../leaks/held.ts';
import type { Memory, Observed, ObserveInput } from '../observe/observe.ts';
import type { ClusterState, EngineStore } from '../ports.ts';
import { readingOf } from '../unknown.ts';
import { sourceOf } from './bundle.ts';
import { hasKeyOf, needsInterim } from './interim.ts';
import { takenByOthers } from './others.ts';

/**
 * Caches the fingerprints of the secrets that the cluster has used. Opening the archive is slow, and the history does
 * not change while an operation holds the lock.
 */
const histories = new WeakMap<Memory, ReadonlySet<string>>();

/** Adds the source bundle to the observation of an operation that has one, until it starts. */
export async function observeSource(input: ObserveInput, observed: Observed): Promise<Observed> {
  const { ports, memory, operation } = input;
  if (operation.status.stage !== 'Pending' || operation.spec.rotation?.to === undefined) return observed;
  const source = await readingOf(async () => {
    const next = input.source ?? (await sourceOf(ports.store, operation));
    const { machines } = observed.observation;
    const isResponse = operation.spec.rotation?.compromised === true;
    const own = histories.get(memory) ?? (await readUsedSecrets(ports.store));
    histories.set(memory, own);
    const used = new Set([...own, ...usedValues(isResponse ? [] : await publishedIn(input.session, machines))]);
    const listed = await knownLeaks(ports.store, input.session, machines);
    const declared = isResponse ? await leakedSecrets(ports, operation, listed) : [];
    // Ignore existing rotation records if a leak response waits for another operation, which removes them when it ends.
    const keepsRecords = !isResponse || observed.observation.store.otherOperations.length === 0;
    return compare(
      { store: ports.store, state: observed.state, operation, next, used, listed, declared, keepsRecords },
      observed.observation.now,
    );
  });
  return { ...observed, observation: { ...observed.observation, source } };
}

/**
 * The fingerprints of every secret that the cluster is known to have used. The history identifies a CA only by its
 * certificate, and lists only the encryption keys used for writing, so archived bundles and retired keys are read too.
 */
async function readUsedSecrets(store: EngineStore): Promise<ReadonlySet<string>> {
  const kept = [
    ...((await store.readArchive?.()) ?? []).flatMap(secretsInBundle),
    ...(await readReplacedKeys(store)).map(({ secret }) => encryptionKey(secret)),
  ];
  return new Set([...usedValues(await readChanges(store)), ...kept.map(({ fingerprint }) => fingerprint)]);
}

interface Comparison {
  readonly store: EngineStore;
  readonly state: ClusterState;
  readonly operation: TalosOperation;
  readonly next: SecretsBundle;
  readonly used: ReadonlySet<string>;
  readonly listed: readonly LeakedSecret[];
  /** The secrets that the operation is about to list as leaked. */
  readonly declared: readonly HeldSecret[];
  readonly keepsRecords: boolean;
}

async function compare(comparison: Comparison, now: number): Promise<SourceReading> {
  const { state, next } = comparison;
  const current = state.previous ?? state.bundle;
  const differing = differingTargets(current, next);
  const setAside = await readSetAside(comparison.store, next);
  const isInterim = needsInterim(state, next, targetsOfOperation(comparison.operation));
  // Ignore problems with the encryption key if an interim rotation to generated secrets will replace it first. The
  // rotation to the source bundle then checks it again.
  const isDeferred = ({ target }: SourceProblem): boolean =>
    isInterim && target === 'etcd-encryption' && hasKeyOf(current, next);
  const keyOf = (target: Target): string =>
    isCaTarget(target) ? caOf(next, target).key.expose() : next.serviceAccount.privateKey.expose();
  return {
    differing,
    problems: [
      ...leaked(comparison, differing),
      ...lostWithStore(comparison),
      ...(comparison.keepsRecords && !isInterim ? await inOtherRecords(comparison) : []),
      ...(await takenByOthers(comparison.store, next)).map(({ target, problem }) => problemAt(target, problem)),
      ...(isInterim ? [] : unchanged(comparison, differing)),
      ...secondSource(comparison),
      ...usedBefore(comparison, differing).filter(({ target }) => !setAside.includes(target)),
      ...successorProblems(current, next, now).filter((each) => !isDeferred(each)),
    ],
    isInterim,
    cas: differing.filter(isCaTarget).map((target) => ({
      target,
      field: fieldOf(target),
      old: caOf(current, target).certificate,
      new: caOf(next, target).certificate,
    })),
    pkcs8: differing
      .filter((target) => isCaTarget(target) || target === 'service-account')
      .filter((target) => keyOf(target).startsWith('-----BEGIN PRIVATE KEY'))
      .map((target) => ({ target, field: fieldOf(target).replace(/crt$/, 'key') })),
  };
}

/**
 * Reports the secrets of the source bundle that have leaked. A leaked secret must not be brought back. A rotation after
 * a leak must not even keep one in the bundle.
 */
function leaked({ listed, declared, operation, next }: Comparison, differing: readonly Target[]): SourceProblem[] {
  const refusesBundle = operation.spec.rotation?.compromised === true;
  // Whether the source bundle's secret is already in use for a target that once leaked. This may be a rerun of a
  // finished leak response or a response to a second leak, and Ichor cannot tell which.
  const isAnswer = (target: Target): boolean =>
    !differing.includes(target) && listed.some((each) => each.target === target);
  return namesOf(next).flatMap((secret) => {
    const [entry] = leakedAmong(listed, [secret]);
    if (entry === undefined && !declared.some(({ fingerprint }) => fingerprint === secret.fingerprint)) return [];
    const problem = entry
      ? `has leaked, as the operation ${entry.operation} recorded. Generate a new one`
      : isAnswer(secret.target)
        ? 'is already in use, in place of a leaked secret. After another leak, generate a new one'
        : 'is the same as in the leaked bundle, or was stored with it. Generate a new one';
    return { ...problemAt(secret.target, problem), refusesBundle };
  });
}

/**
 * After a leak, reports the secrets of the source bundle that a lost store also held. That store had a copy of its own
 * rotation's source bundle, and may be what leaked.
 */
function lostWithStore({ state: { lost }, operation, next }: Comparison): SourceProblem[] {
  if (lost === undefined || lost.compromised || operation.spec.rotation?.compromised !== true) return [];
  const strays = straysOf(lost);
  const problem = 'was stored with the lost rotation, so it may have leaked too. Generate a new one';
  return namesOf(next)
    .filter(({ fingerprint }) => strays.includes(fingerprint))
    .map(({ target }) => ({ ...problemAt(target, problem), refusesBundle: true }));
}

/**
 * Reports the targets for which an existing rotation record holds a different secret than the source bundle. An
 * operation reuses the records that an earlier one left, so the two must agree.
 */
async function inOtherRecords({ store, state, next }: Comparison): Promise<SourceProblem[]> {
  const keys = await readKeyRecord(store, state.bundle);
  const join = await readJoinRecord(store, state.bundle);
  return otherThan(next, { ...state.record?.targets, ...keys?.keys, join: join?.new ?? {} }).map((target) =>
    problemAt(target, 'an unfinished rotation has stored another secret. Finish or abort that rotation first'),
  );
}

function unchanged({ operation }: Comparison, differing: readonly Target[]): SourceProblem[] {
  return targetsOfOperation(operation)
    .filter((target) => !differing.includes(target))
    .map((target) => problemAt(target, 'is the secret that the cluster uses now'));
}

function secondSource({ operation }: Comparison): SourceProblem[] {
  if (operation.spec.keyRotation?.keyFrom === undefined) return [];
  return [problemAt('etcd-encryption', 'cannot be used together with spec.keyRotation.keyFrom')];
}

function usedBefore({ state, next, used }: Comparison, differing: readonly Target[]): SourceProblem[] {
  const current = secretsInBundle(state.previous ?? state.bundle).map(({ fingerprint }) => fingerprint);
  const isUsed = (target: Target): boolean =>
    namesOf(next).some(
      (each) => each.target === target && used.has(each.fingerprint) && !current.includes(each.fingerprint),
    );
  return differing
    .filter(isUsed)
    .map((target) =>
      problemAt(target, 'this cluster has used this secret before, and old credentials would work again'),
    );
}

/** The secrets of a bundle under each of their fingerprints. A CA has one of its key and one of its certificate. */
function namesOf(bundle: SecretsBundle): HeldSecret[] {
  const certificates = CA_TARGETS.map((target) => ({
    target,
    fingerprint: caOf(bundle, target).certificate.fingerprint,
  }));
  return [...secretsInBundle(bundle), ...certificates];
}

function problemAt(target: Target, problem: string): SourceProblem {
  return { target, field: fieldOf(target), problem };
}
