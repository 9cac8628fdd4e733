import { TARGETS, type Target } from '../../../api/v1alpha1/index.ts';
import type { SecretsBundle } from '../../../pkg/bundle/index.ts';
import { readableSecretsIn, secretsInBundle } from '../../engine/leaks/held.ts';
import { isOlderThanAny, replacementOf } from '../../rotation/history/order.ts';
import { recordedValue } from '../../rotation/history/revival.ts';
import type { HeldSecret } from '../../rotation/leaks.ts';
import { OperationError } from '../error.ts';
import type { NodeConfig, Recorded } from './lost-position.ts';

/** The control plane configs that an import could read, with the cluster's rotation history and leaked secrets. */
export interface Survey extends Recorded {
  /** The configs of the control planes that were read; at least one. */
  readonly planes: readonly NodeConfig[];
  /** What could not be read. */
  readonly warnings: readonly string[];
}

/** A node's active secret for a target. `undefined` if it has none, or if that part of its config is unreadable. */
function secretOn({ name, config }: NodeConfig, target: Target): HeldSecret | undefined {
  return readableSecretsIn(config, `the config of ${name}`).find((each) => each.target === target && !each.isReadOnly);
}

function valueOn(plane: NodeConfig, target: Target): string {
  return secretOn(plane, target)?.fingerprint ?? '';
}

function isRevoked({ leaked }: Survey, value: string): boolean {
  return leaked.some(({ fingerprint, revoked }) => revoked && fingerprint === value);
}

/**
 * Groups the control planes by their value of a secret, and returns the largest group, or several if they tie. Values
 * that are revoked or older than another control plane's are left out.
 */
function leaders(survey: Survey, target: Target): NodeConfig[][] {
  const unrevoked = survey.planes.filter((plane) => !isRevoked(survey, valueOn(plane, target)));
  const valid = unrevoked.length > 0 ? unrevoked : survey.planes;
  const recorded = (plane: NodeConfig): string => recordedValue(secretOn(plane, target)) ?? '';
  const newest = valid.filter(
    (plane) => !isOlderThanAny(survey.published, target, recorded(plane), valid.map(recorded)),
  );
  const groups = [...Map.groupBy(newest, (plane) => valueOn(plane, target)).values()];
  return groups.filter(({ length }) => groups.every((other) => other.length <= length));
}

/**
 * Picks a control plane on which all nine secrets are current. Errors: `refused` if they disagree with no clear winner.
 */
export function currentPlane(survey: Survey): NodeConfig {
  const isCurrent = (plane: NodeConfig, target: Target): boolean => {
    const [first, ...tied] = leaders(survey, target);
    return tied.length === 0 && first?.includes(plane) === true;
  };
  const found = survey.planes.find((plane) => TARGETS.every((target) => isCurrent(plane, target)));
  if (found !== undefined) return found;
  const disputed = TARGETS.filter((target) => !survey.planes.every((plane) => isCurrent(plane, target)));
  throw new OperationError(
    'refused',
    `${survey.planes.map(({ name }) => name).join(', ')} disagree on ${disputed.join(', ')}, and none is clearly right`,
    'Make every control plane reachable, apply the right config with talosctl, or import the current bundle with --secrets. Nothing was written.',
  );
}

/** The control plane that shares the most secrets with `bundle`. */
export function closestPlane({ planes }: Survey, bundle: SecretsBundle): NodeConfig {
  const held = secretsInBundle(bundle).map(({ fingerprint }) => fingerprint);
  const shared = (plane: NodeConfig): number =>
    TARGETS.filter((target) => held.includes(valueOn(plane, target))).length;
  return planes.reduce((best, plane) => (shared(plane) > shared(best) ? plane : best));
}

/**
 * The targets whose fingerprint on the control planes is not in `held`. Control planes that have reverted to a revoked
 * secret are ignored.
 */
export function foreignTargets(survey: Survey, held: readonly string[], targets: readonly Target[]): Target[] {
  return targets.filter((target) => {
    const values = leaders(survey, target).flatMap((group) => group.slice(0, 1).map((plane) => valueOn(plane, target)));
    return !values.some((value) => value === '' || held.includes(value) || isRevoked(survey, value));
  });
}

/** What the user must know about the bundle that is imported: where nodes differ from it, and what in it has leaked. */
export function surveyWarnings(survey: Survey, bundle: SecretsBundle, reference: NodeConfig): string[] {
  const held = secretsInBundle(bundle);
  const differences = survey.planes.flatMap((plane) => {
    const other = TARGETS.filter((target) => {
      const value = valueOn(plane, target);
      const isHeld = held.some(({ fingerprint }) => fingerprint === value);
      return !isHeld && (value !== valueOn(reference, target) || isRevoked(survey, value));
    });
    const named = other.map((target) => (isRevoked(survey, valueOn(plane, target)) ? `${target} (leaked)` : target));
    return other.length === 0 ? [] : `${plane.name} differs from the imported bundle in ${named.join(', ')}`;
  });
  const leaked = held.filter((each) => survey.leaked.some(({ fingerprint }) => fingerprint === each.fingerprint));
  const names = [...new Set(leaked.map(({ target }) => target))].join(', ');
  const replaced = held.filter(
    (each) => !leaked.includes(each) && replacementOf(survey.published, each.target, recordedValue(each) ?? ''),
  );
  return [
    ...survey.warnings,
    ...replaced.map(({ target }) => `the cluster's history says that a rotation has replaced the bundle's ${target}`),
    ...differences,
    ...(names === '' ? [] : [`the bundle holds secrets that the cluster lists as leaked: ${names}`]),
  ];
}
