import { secretsInBundle } from '../../../internal/engine/leaks/held.ts';
import type { HeldSecret } from '../../../internal/rotation/leaks.ts';
import type { SecretsBundle } from '../../../pkg/bundle/index.ts';
import { aFolder } from '../../builders/cli.ts';
import { type Ending, has } from './checks/facts.ts';
import { createCluster, OWN_BUNDLES } from './cluster.ts';
import type { Journey, Step } from './journey.ts';
import { takeSteps } from './steps.ts';
import { createWitness, Violation } from './witness.ts';

export interface Outcome {
  /** The first check that failed. */
  readonly violation?: Violation | undefined;
  /** Where each target's final secret came from: the initial bundle, a bundle that the user supplied, or Ichor. */
  readonly ending?: string;
  /** What Ichor's last advice leaves to the user, if anything: choosing between two options, or restoring etcd. */
  readonly decision?: Ending['decision'];
  /** Whether one of the user's rotations was refused. */
  readonly wasRefused?: boolean;
  /** Every step, command and output. */
  readonly story: readonly string[];
}

export async function travel(journey: Journey): Promise<Outcome> {
  const outcome = await travelOnce(journey);
  // A controller journey is repeated in a cluster directory, to compare the results. Skip that after a refusal: a
  // refused command ends, but a refused TalosOperation stays and may start later.
  const isComparable = !journey.steps.some(dependsOnStore) && !outcome.wasRefused;
  if (journey.store === undefined || outcome.violation !== undefined || !isComparable) return outcome;
  const other = await travelOnce({ ...journey, store: undefined });
  const story = [...outcome.story, '--- the same journey in a directory', ...other.story];
  if (other.violation !== undefined || other.ending === outcome.ending) return { ...other, story };
  const message = `the controller ends with ${outcome.ending}; a directory ends with ${other.ending}`;
  return { story, violation: new Violation('stores-end-alike', message) };
}

/**
 * Whether a step can have different results with a cluster directory and with the controller. The two stop at different
 * points when interrupted, and their backups contain different things.
 */
function dependsOnStore(step: Step): boolean {
  return (
    ('stop' in step && step.stop !== undefined) ||
    /^(schedule|restore-store|revert-tracked|write-back|switch-store|use-export)$/.test(step.do)
  );
}

async function travelOnce(journey: Journey): Promise<Outcome> {
  using home = aFolder();
  const witness = createWitness(await createCluster(journey.seed, journey.cluster));
  try {
    const { bundle, decision, wasRefused } = await takeSteps(journey, witness, home.path);
    return { story: witness.story, decision, wasRefused, ending: decision ?? originsOf(bundle, witness.world.bundle) };
  } catch (error) {
    const violation = error instanceof Violation ? error : new Violation('journey-runs', (error as Error).stack ?? '');
    return { violation, story: witness.story };
  }
}

function originsOf(secrets: readonly HeldSecret[], first: SecretsBundle): string {
  const known = Object.entries({ ...OWN_BUNDLES, first });
  const originOf = (secret: HeldSecret): string =>
    known.find(([, bundle]) => has(secretsInBundle(bundle), secret))?.[0] ?? 'generated';
  return [...new Set(secrets.map((secret) => `${secret.target}=${originOf(secret)}`))].join(' ');
}

/** A failure as text, with the last `lines` lines of each output. */
export function reportOf(journey: Journey, { violation, story }: Outcome, lines = 8): string {
  const shortened = story.map((entry) => {
    const [head, ...output] = entry.trimEnd().split('\n');
    return [head, ...output.slice(Math.max(0, output.length - lines)).map((line) => `    ${line}`)].join('\n');
  });
  return [
    ...shortened,
    `seed ${journey.seed}: ${violation === undefined ? 'passed' : `${violation.check}: ${violation.message}`}`,
    `npm run search -- --journey '${JSON.stringify(journey)}'`,
  ].join('\n');
}
