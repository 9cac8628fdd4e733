import { secretsInBundle } from '../../../../internal/engine/leaks/held.ts';
import type { HeldSecret } from '../../../../internal/rotation/leaks.ts';
import {
  hasBootstrapSecret,
  isApiServerReady,
  type SimMachine,
  unreadableObjects,
} from '../../../../internal/simulator/index.ts';
import {
  type Check,
  type Facts,
  has,
  hasStarted,
  heldBy,
  isRefusal,
  isRotation,
  LEAKED_AGAIN,
  membersOf,
  named,
  ownersExtras,
} from './facts.ts';

/** After exit code 0, no node has an old secret of the targets, unless the result names that node. */
export function successIsTrue({ world, leaked }: Facts): Check {
  const extras = ownersExtras(world, secretsInBundle(world.bundle));
  let before: HeldSecret[] = [];
  return {
    name: 'success-is-true',
    started() {
      before = membersOf(world).flatMap(heldBy);
    },
    finished(result) {
      const { code, output, targets, given, isCompromised, stored } = result;
      if (!isRotation(result) || code !== 0) return undefined;
      // A rotation that takes over a record finishes with the secrets that some nodes have already.
      const isFresh = hasStarted(result) && !output.includes('resuming from the record of operation');
      const isWrong = (secret: HeldSecret): boolean => {
        if (isCompromised && leaked.has(secret.fingerprint) && !LEAKED_AGAIN.test(output)) return true;
        if (given !== undefined) return !has(given, secret);
        return !has(stored, secret) || (isFresh && has(before, secret));
      };
      const summary = output.slice(Math.max(0, output.search(/^rotated /m)));
      const isNamed = (name: string): boolean =>
        new RegExp(`^(?=.*\\b${name}\\b).*(left out|excluded|without|still|could not be checked)`, 'im').test(summary);
      for (const machine of membersOf(world).filter(({ name }) => !isNamed(name))) {
        const old = heldBy(machine).filter(
          (each) => targets.includes(each.target) && !has(extras, each) && isWrong(each),
        );
        if (old.length > 0) return `exit code 0, but ${machine.name} still has the old ${named(old)}`;
      }
      return undefined;
    },
  };
}

/**
 * A user who gave a bundle ends on it: the targets have its secrets, and Ichor has generated no others. That holds
 * until the user aborts, imports again or starts another rotation, or that bundle leaks.
 */
export function endsOnGivenBundle({ world, leaked }: Facts): Check {
  let wish: { readonly given: readonly HeldSecret[]; readonly known: HeldSecret[] } | undefined;
  let before: HeldSecret[] = [];
  const sent = new Set<string>();
  return {
    name: 'ends-on-given-bundle',
    started() {
      before = membersOf(world).flatMap(heldBy);
    },
    sent(machine, config) {
      for (const { fingerprint } of heldBy({ name: machine.name, config })) sent.add(fingerprint);
      return undefined;
    },
    finished(result) {
      const { given, isOwn, name, stored } = result;
      if (isRefusal(result) || result.isDryRun) return undefined;
      // A new store knows no bundle, so the user has to give it again.
      if (name === 'operation abort' || name === 'cluster import') wish = undefined;
      if (isOwn && isRotation(result) && hasStarted(result)) wish = given && { given, known: [...before, ...stored] };
      return undefined;
    },
    ended({ bundle }) {
      const { given, known } = wish ?? {};
      if (!given || !known || given.some(({ fingerprint }) => leaked.has(fingerprint))) return undefined;
      const generated = bundle.filter((each) => sent.has(each.fingerprint) && !has(given, each) && !has(known, each));
      return generated.length > 0 ? `the advice ended on a generated ${named(generated)}` : undefined;
    },
  };
}

/** Following the advice ends with a healthy cluster that matches the store, and with nothing that leaked. */
export function endsClean({ world, leaked }: Facts): Check {
  const extras = ownersExtras(world, secretsInBundle(world.bundle));
  const tokens = new Set<string>();
  const tokenIn = (config: string): string => /^cluster:$[\s\S]*?^ +token: (\S+)/m.exec(config)?.[1] ?? '';
  for (const { config } of world.machines()) tokens.add(tokenIn(config));

  function problemOf(machine: SimMachine, bundle: readonly HeldSecret[]): string | undefined {
    const { name, node, plane, config } = machine;
    const held = heldBy(machine).filter((each) => !has(extras, each));
    const exposed = held.filter(({ fingerprint }) => leaked.has(fingerprint));
    if (exposed.length > 0) return `${name} has the leaked ${named(exposed)}`;
    const foreign = held.filter((each) => !has(bundle, each));
    if (foreign.length > 0) return `the store lacks the ${named(foreign)} of ${name}`;
    if (node?.unschedulable !== false) return `${name} is cordoned or has no Node`;
    if (plane === undefined) return undefined;
    if (!isApiServerReady(world, machine) || unreadableObjects(world, machine).length > 0)
      return `the API server of ${name} cannot read all data`;
    const isValid = (token: string): boolean => token !== tokenIn(config) && hasBootstrapSecret(world, token);
    return [...tokens].some(isValid) ? 'an old bootstrap token works' : undefined;
  }

  return {
    name: 'ends-clean',
    sent: (_, config) => void tokens.add(tokenIn(config)),
    ended({ complaint, bundle }) {
      if (complaint !== undefined) return `the advice ends with: ${complaint}`;
      const [problem] = membersOf(world).flatMap((machine) => problemOf(machine, bundle) ?? []);
      return problem && `the status is clean, but ${problem}`;
    },
  };
}
