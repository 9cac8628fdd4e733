import { TARGETS, type Target } from '../../../api/v1alpha1/index.ts';
import type { SecretsBundle } from '../../../pkg/bundle/index.ts';
import { readableSecretsIn, secretsInBundle } from '../../engine/leaks/held.ts';
import type { History, Values } from '../../rotation/history/changes.ts';
import {
  type Candidate,
  disputeOf,
  isRevoked,
  leadersOf,
  type Recorded,
  valueIn,
} from '../../rotation/history/choice.ts';
import { relation, replacementOf } from '../../rotation/history/order.ts';
import { recordedValue } from '../../rotation/history/revival.ts';
import type { HeldSecret } from '../../rotation/leaks.ts';
import { AFTER_TALOSCTL } from '../../rotation/remedies/remedy.ts';
import { OperationError } from '../error.ts';

/** The config of a node that answered. */
export interface NodeConfig {
  readonly name: string;
  readonly config: string;
}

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

/** Each control plane with its value of a secret, unranked. */
export function candidatesOf<T extends NodeConfig>(planes: readonly T[], target: Target): (T & Candidate)[] {
  return planes.map((plane) => ({ ...plane, secret: secretOn(plane, target), rank: 0 }));
}

/** A control plane with the value of a secret that an import takes. Errors: `refused` if that is disputed. */
export function choose<T extends Candidate>(target: Target, candidates: readonly T[], recorded: Recorded): T {
  const [[first], dispute] = [leadersOf(candidates), disputeOf(target, candidates, recorded)];
  if (first === undefined || dispute !== undefined) throw disputed(dispute ?? 'no control plane was read');
  return first;
}

/** Picks a control plane that has the chosen value of all nine secrets. Errors: `refused`. */
export function currentPlane(survey: Survey): NodeConfig {
  const chosen = TARGETS.map((target) => ({ target, ...choose(target, candidatesOf(survey.planes, target), survey) }));
  const found = survey.planes.find((plane) =>
    chosen.every((each) => valueIn({ secret: secretOn(plane, each.target) }) === valueIn(each)),
  );
  if (found === undefined) throw disputed('each control plane differs from the others in some secret');
  return found;
}

function disputed(message: string): OperationError {
  const advice = `Make every control plane reachable, give them the right secrets with talosctl, or import a current export with --secrets. ${AFTER_TALOSCTL} Nothing was written.`;
  return new OperationError('refused', message, advice);
}

/** The control plane that shares the most secrets with `bundle`. */
export function closestPlane({ planes }: Survey, bundle: SecretsBundle): NodeConfig {
  const held = secretsInBundle(bundle).map(({ fingerprint }) => fingerprint);
  const shared = (plane: NodeConfig): number =>
    TARGETS.filter((target) => held.includes(valueOn(plane, target))).length;
  return planes.reduce((best, plane) => (shared(plane) > shared(best) ? plane : best));
}

/** What a supplied file holds: all its fingerprints, the values in use, and its history if it is an export. */
type Supplied = Readonly<{ held: readonly string[]; values: Values; history: History }>;

/** The targets whose leading value on the control planes is neither in the file nor older by the file's history. */
export function foreignTargets({ planes }: Survey, { held, values, history }: Supplied): Target[] {
  return TARGETS.filter((target) =>
    leadersOf(candidatesOf(planes, target)).every(
      ({ secret }) =>
        secret !== undefined &&
        !held.includes(secret.fingerprint) &&
        relation(history, target, values[target] ?? '', valueIn({ secret })) !== 'node-is-behind',
    ),
  );
}

/** What the user must know about the bundle that is imported: where nodes differ from it, and what in it has leaked. */
export function surveyWarnings(survey: Survey, bundle: SecretsBundle, reference: NodeConfig): string[] {
  const held = secretsInBundle(bundle);
  const differences = survey.planes.flatMap((plane) => {
    const other = TARGETS.filter((target) => {
      const value = valueOn(plane, target);
      const isHeld = held.some(({ fingerprint }) => fingerprint === value);
      return !isHeld && (value !== valueOn(reference, target) || isRevoked(survey, secretOn(plane, target)));
    });
    const named = other.map((target) => (isRevoked(survey, secretOn(plane, target)) ? `${target} (leaked)` : target));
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
