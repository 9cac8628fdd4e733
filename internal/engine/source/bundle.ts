import { sourceName, type TalosOperation, targetsOfOperation } from '../../../api/v1alpha1/index.ts';
import { differingTargets, type SecretsBundle } from '../../../pkg/bundle/index.ts';
import { leakedAmong } from '../../rotation/leaks.ts';
import { hasRefusedSource } from '../../rotation/queue.ts';
import { readLeaks } from '../../store/leaked-secrets.ts';
import {
  notePartialRotation,
  readPartialRotation,
  readSourceBundle,
  removeSourceBundles,
} from '../../store/source-bundle.ts';
import type { Actor } from '../act/actor.ts';
import { secretsInBundle } from '../leaks/held.ts';
import type { EngineStore } from '../ports.ts';
import { readingOf } from '../unknown.ts';
import { needsInterim } from './interim.ts';

/** The store's copy of the bundle that `spec.rotation.to` names. */
export function sourceOf(store: EngineStore, { spec }: TalosOperation): Promise<SecretsBundle> {
  return readSourceBundle(store, spec.rotation?.to?.fingerprint ?? '');
}

/** The bundle that supplies the new secrets, or nothing if Ichor generates them. */
export async function givenBundle({
  ports,
  observed,
}: Pick<Actor, 'ports' | 'observed'>): Promise<SecretsBundle | undefined> {
  const { operation } = observed.observation;
  const source = operation.spec.rotation?.to && (await sourceOf(ports.store, operation));
  return source && needsInterim(observed.state, source, targetsOfOperation(operation)) ? undefined : source;
}

/** Records what is left to rotate, and removes the store's copy of the source bundle. Safe to repeat. */
export async function releaseSource({ ports: { store }, observed }: Actor): Promise<void> {
  const { operation } = observed.observation;
  const { excludeNodes, rotation: { to, compromised } = {} } = operation.spec;
  if (to === undefined && !compromised) return;
  const { bundle } = observed.state;
  // A copy that is missing or damaged must not keep the operation from ending.
  const source = to && (await readingOf(() => sourceOf(store, operation)));
  const kept = { ...(to && { to }), ...(excludeNodes && { excludeNodes }) };
  const isDone = operation.status.stage === 'Done';
  const rotated = isDone ? targetsOfOperation(operation) : [];
  const hasStarted = operation.status.stage !== 'Pending';
  // A leak response that never started passes its options on to the next rotation, unless its bundle was refused.
  const isOpen = hasStarted || !hasRefusedSource(operation);
  const isUsable = source?.known && (compromised || !(await hasLeaked(store, bundle, source.value)));
  if (isUsable && hasStarted && (isDone || hasAnyOf(bundle, source.value, operation)))
    await notePartialRotation(store, bundle, kept, { name: sourceName(to), bundle: source.value, rotated });
  else if (compromised && isOpen && !(await readPartialRotation(store, bundle)))
    await notePartialRotation(store, bundle, kept);
  const others = (await store.listOperations()).filter(
    ({ metadata, status }) => metadata.uid !== operation.metadata.uid && status.phase !== 'Completed',
  );
  await removeSourceBundles(store, others);
}

/** Whether a secret that is still to be taken from the source has leaked. A rotation to it would be refused. */
async function hasLeaked(store: EngineStore, bundle: SecretsBundle, source: SecretsBundle): Promise<boolean> {
  const remaining = differingTargets(bundle, source);
  return leakedAmong(await readLeaks(store), secretsInBundle(source)).some(({ target }) => remaining.includes(target));
}

/**
 * Whether the bundle has the source's secret for any target of the operation. An aborted rotation may have replaced the
 * join secrets, or nothing.
 */
function hasAnyOf(bundle: SecretsBundle, source: SecretsBundle, operation: TalosOperation): boolean {
  const differing = differingTargets(bundle, source);
  return targetsOfOperation(operation).some((target) => !differing.includes(target));
}
