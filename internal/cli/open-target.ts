import type { CommandText, NextStep } from '../../api/v1alpha1/index.ts';
import { shellQuote } from '../../pkg/files/index.ts';
import { isKubeError } from '../../pkg/kube/index.ts';
import type { Runner } from '../operations/operations.ts';
import { isRegistered } from '../operations/registration.ts';
import { ALL_RECIPIENTS, commandLine, commandsOf } from '../store/command-line.ts';
import { CliError } from './cli-error.ts';
import { type Command, type Invocation, type OptionValues, text } from './command.ts';
import type { RegisteredCluster } from './kubernetes/open-registered.ts';
import { MissingBundleError } from './missing-bundle.ts';
import {
  directoryOf,
  isPathTo,
  liveLockOwner,
  nameOf,
  type OpenCluster,
  type OpenOptions,
  openCluster,
} from './open-cluster.ts';

/** The cluster that a command works on: in a directory, or registered with the controller. */
export type OpenedTarget = OpenCluster | RegisteredCluster;

/** How a command finds its cluster. */
export interface TargetOptions extends OpenOptions {
  /** What the command's NAME argument names. Default: the cluster. For an operation, see `namedOperation`. */
  readonly names?: 'cluster' | 'operation';
  /** Set if the command changes nothing. It may then fall back to the controller even without a NAME argument. */
  readonly readOnly?: boolean;
}

const CONTROLLER_OPTIONS = ['kubeconfig', 'context', 'namespace', 'cluster', 'credentialsDir'];

/**
 * Opens the cluster of a command. `--dir` selects a directory, and any Kubernetes option selects the controller.
 * With neither, a cluster directory is tried first and the current kubeconfig context second. A directory that was
 * registered stands for its TalosCluster.
 */
export async function openTarget(invocation: Invocation, how: TargetOptions): Promise<OpenedTarget> {
  const { options, argument } = invocation;
  if (text(options, 'dir') !== undefined) {
    refuseOptions(options, CONTROLLER_OPTIONS, 'cannot be combined with --dir');
    return openCluster(invocation, how);
  }
  const names = how.names ?? 'cluster';
  if (CONTROLLER_OPTIONS.some((name) => options[name] !== undefined)) {
    const { openRegistered } = await import('./kubernetes/open-registered.ts');
    return openRegistered(invocation, names);
  }
  const directory = directoryOf(invocation);
  if (isRegistered(directory)) {
    const { followRegistration } = await import('./kubernetes/follow-registration.ts');
    return followRegistration(invocation, names, directory);
  }
  try {
    return await openCluster(invocation, how);
  } catch (error) {
    if (!(error instanceof MissingBundleError)) throw error;
    // Without NAME, only read-only commands fall back to the controller. `rotate-ca --yes` in the wrong directory must
    // not rotate whichever cluster kubectl points to.
    if (argument === undefined && how.readOnly !== true) throw error;
    const { fallBackToController } = await import('./kubernetes/open-registered.ts');
    return fallBackToController(invocation, names, error);
  }
}

/** Throws a `usage` error if one of the named options is set. The message is the option's flag followed by `why`. */
export function refuseOptions(options: OptionValues, names: readonly string[], why: string): void {
  const given = names.find((name) => options[name] !== undefined);
  if (given === undefined) return;
  const flag = given.replaceAll(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);
  throw new CliError('usage', `--${flag} ${why}`, 'Nothing was changed.');
}

/**
 * The cluster name that the nodes must report, from the NAME argument. `undefined` for a TalosCluster, where NAME is
 * the resource's name and may differ from the one in the machine configs. Also `undefined` for a path, which stands for
 * `--dir`. But a shell completes the name `prod` to `prod/`, so a command that changes something still checks that.
 */
export function expectedName(
  target: OpenedTarget,
  invocation: Invocation,
  { readOnly }: Pick<TargetOptions, 'readOnly'> = {},
): string | undefined {
  if (target.kind !== 'directory') return undefined;
  const name = nameOf(invocation);
  if (!readOnly && invocation.argument === `${name}/`) return name;
  return isPathTo(target.directory, invocation) ? undefined : name;
}

/** Where the cluster's state is kept, for messages. */
export function locationOf(target: OpenedTarget): string {
  return target.kind === 'directory' ? target.directory : target.location;
}

/**
 * The process or controller replica that runs the cluster's operations. The replica is `unknown` if the user may not
 * read its Lease, as with the Helm chart's user roles.
 */
export async function runnerOf(target: OpenedTarget): Promise<Runner | undefined> {
  if (target.kind === 'directory') return liveLockOwner(target.store);
  try {
    return { controller: (await target.store.leaseHolder()) ?? null };
  } catch (error) {
    if (isKubeError(error, 'forbidden')) return { controller: 'unknown' };
    throw error;
  }
}

/** Whether the user may read the cluster's keys. The Helm chart's user roles do not allow that. */
export async function mayReadKeys(target: OpenedTarget): Promise<boolean> {
  if (target.kind === 'directory') return true;
  return target.store.readBundle().then(
    () => true,
    (error: unknown) => !isKubeError(error, 'forbidden'),
  );
}

/** The options that select the same cluster again. */
export function selectionOf({ options }: Pick<Invocation, 'options'>, target: OpenedTarget): string[] {
  const selection = target.kind === 'directory' ? ['--dir', target.directory] : target.selection;
  const flags = { '--identity': 'identity', '--k8s-endpoint': 'k8sEndpoint', '--node-address': 'nodeAddress' };
  const repeated = Object.entries(flags).flatMap(([flag, name]) => {
    const value = text(options, name);
    return value === undefined ? [] : [flag, value];
  });
  return [...selection, ...repeated];
}

/** The options to append to the command `words` so that it opens the same directory. Empty for a controller. */
export function directoryOptions(invocation: Suggesting, target: OpenedTarget, words: string): string {
  const options = target.kind === 'directory' ? acceptedSelection(invocation, target, words) : [];
  return options.map((word) => ` ${shellQuote(word)}`).join('');
}

/** The part of an invocation that a suggested command is built from. */
export type Suggesting = Pick<Invocation, 'options' | 'commands'>;

/** A command to suggest for this cluster, safe to paste. It gets only the options that it accepts. */
export function commandFor(invocation: Suggesting, target: OpenedTarget, words: string): string {
  return ['ichor', words, ...acceptedSelection(invocation, target, words).map(shellQuote)].join(' ');
}

/** The options that select the same cluster again, as far as the command `words` accepts them. */
export function acceptedSelection(invocation: Suggesting, target: OpenedTarget, words: string): string[] {
  const isNamed = ({ path, alias }: Command): boolean =>
    [path, [...path.slice(0, -1), alias]].some((name) => `${words} `.startsWith(`${name.join(' ')} `));
  const accepted = invocation.commands.find(isNamed)?.options.flatMap(({ flags }) => flags.split(/[ ,]+/));
  // The list alternates flags and values. Keep only the pairs whose flag the suggested command accepts.
  return [
    ...selectionOf(invocation, target),
    ...recipientOption(target, words),
    ...settleOption(invocation, words),
  ].filter((_, index, all) => accepted?.includes(all[index - (index % 2)] ?? '') ?? true);
}

/** A rehearsal's `--settle` applies to one process, so a suggested command repeats it. */
function settleOption({ options }: Suggesting, words: string): string[] {
  const settle = text(options, 'settle');
  return settle === undefined || words.includes('--settle') ? [] : ['--settle', settle];
}

/**
 * Some commands omit `--recipient`: an export for another tool must be unencrypted, and an abort must work for a user
 * who does not know the other recipients.
 */
function recipientOption(target: OpenedTarget, words: string): string[] {
  const recipients = target.kind === 'directory' ? target.recipients : undefined;
  const isUnwanted =
    words.includes('--format') || (recipients === ALL_RECIPIENTS && /^operation (abort|delete)/.test(words));
  return recipients === undefined || isUnwanted ? [] : ['--recipient', recipients];
}

/** Formats the commands of remedies as `commandFor` does. They are for `operation`, unless they name their own. */
export function remedyCommands(invocation: Suggesting, target: OpenedTarget, operation?: string): CommandText {
  return (args, remedy?: NextStep) => {
    const selection = acceptedSelection(invocation, target, args.join(' '));
    const name = remedy?.operation ?? operation;
    const resource = target.kind === 'controller' && name ? { namespace: target.store.namespace, name } : undefined;
    return (remedy && commandsOf(remedy, selection, resource)[0]) ?? commandLine(args, selection);
  };
}
