import { isRepair, type TalosOperation, targetsOfOperation } from '../../../../api/v1alpha1/index.ts';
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
  lacksKey,
  membersOf,
  named,
  ownersExtras,
  type Result,
} from './facts.ts';

/** The secrets on the nodes and in the `--to` bundle at the time when an operation was created. */
interface Origin {
  /** The secrets on the nodes, except the new secrets of an unfinished rotation that the operation resumes. */
  readonly old: readonly HeldSecret[];
  readonly given: readonly HeldSecret[] | undefined;
}

/**
 * Checks that when a rotation reaches Done, no node has an old value of a target, unless the status lists that node as
 * left out. The same applies when a rotate command finds nothing to do and exits with code 0.
 */
export function successIsTrue({ world, leaked }: Facts): Check {
  const extras = ownersExtras(world, secretsInBundle(world.bundle));
  const origins = new Map<string, Origin>();
  let onNodes: HeldSecret[] = [];

  function isWrong(secret: HeldSecret, result: Result, operation: TalosOperation | undefined): boolean {
    const { before, after, code, targets } = result;
    const origin = operation && origins.get(operation.metadata.uid);
    // A leak response must leave no leaked secret, except one that was already in its rotation record: a resumed
    // response finishes with those even if they have leaked since.
    const isResponse = operation ? operation.spec.rotation?.compromised === true : result.isCompromised;
    if (isResponse && leaked.has(secret.fingerprint) && !has(before.recorded, secret)) return true;
    // Accept a secret that is in a rotation record. It is a new secret of the next operation, which has already begun.
    if (has(after.recorded, secret)) return false;
    const given = (code === 0 && targets.includes(secret.target) && result.given) || origin?.given;
    return given ? !has(given, secret) : !has(after.all, secret) || has(origin?.old ?? [], secret);
  }

  return {
    name: 'success-is-true',
    started() {
      onNodes = membersOf(world).flatMap(heldBy);
    },
    finished(result) {
      const { before, after, code, output } = result;
      const earlier = ({ metadata }: TalosOperation) =>
        before.operations.find((each) => each.metadata.uid === metadata.uid);
      const created = after.operations.filter((each) => earlier(each) === undefined);
      // After a lost rotation, the plan may say that only the second of two rotations installs the `--to` bundle.
      const interim = output.includes('A second one follows') ? created[0]?.metadata : undefined;
      for (const { metadata, spec } of created) {
        // Note the secrets that this operation must replace. For `config apply` there are none, because it removes a
        // retired key by rotating to the key already in use.
        const old = result.name === 'config apply' ? [] : onNodes.filter((each) => !has(before.recorded, each));
        origins.set(metadata.uid, { old, given: metadata === interim ? undefined : spec.rotation?.to && result.given });
      }
      const done = after.operations.filter(
        (each) => !isRepair(each.spec) && each.status.stage === 'Done' && earlier(each)?.status.stage !== 'Done',
      );
      const promised = isRotation(result) && code === 0 ? result.targets : [];
      for (const machine of membersOf(world)) {
        const old = heldBy(machine).filter((secret) => {
          const operation = done.findLast((each) => targetsOfOperation(each).includes(secret.target));
          const isClaimed = operation
            ? !operation.status.caRotation.leftOutNodes?.includes(machine.name)
            : promised.includes(secret.target) && !output.split(/[^\w-]+/).includes(machine.name);
          return isClaimed && !has(extras, secret) && isWrong(secret, result, operation);
        });
        if (old.length > 0)
          return `${result.name} reports success, but ${machine.name} still has the old ${named(old)}`;
      }
      return undefined;
    },
  };
}

/**
 * If the user supplied a bundle, the targets end up with its secrets, and Ichor generates no others. The check applies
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
      const { given, isOwn, name, after } = result;
      if (isRefusal(result) || result.isDryRun) return undefined;
      // Stop expecting the supplied bundle. A newly imported store does not know it until the user passes it again.
      if (name === 'operation abort' || name === 'cluster import') wish = undefined;
      if (isOwn && isRotation(result) && hasStarted(result))
        wish = given && { given, known: [...before, ...after.all] };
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

/**
 * Checks that following Ichor's advice leaves a healthy cluster that matches the store and has no leaked secret. If the
 * advice ends with a decision for the user, checks only that every key that the data needs still exists.
 */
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
    ended({ complaint, decision, bundle, kept }) {
      if (decision !== undefined) {
        const isLost = lacksKey(world, [...kept, ...membersOf(world).flatMap(heldBy)]);
        return isLost
          ? `the advice ends with a ${decision}, and no node or store has a key that the data needs`
          : undefined;
      }
      if (complaint !== undefined) return `the advice ends with: ${complaint}`;
      const [problem] = membersOf(world).flatMap((machine) => problemOf(machine, bundle) ?? []);
      return problem && `the status is clean, but ${problem}`;
    },
  };
}
