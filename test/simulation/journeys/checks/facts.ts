import type { TalosOperation, Target } from '../../../../api/v1alpha1/index.ts';
import { encryptionKey, secretsInConfig } from '../../../../internal/engine/leaks/held.ts';
import type { HeldSecret } from '../../../../internal/rotation/leaks.ts';
import { type SimMachine, storedObjects, type World } from '../../../../internal/simulator/index.ts';
import { Secret } from '../../../../pkg/pki/index.ts';

/** All that a check may know besides Ichor's calls and output. It never sees the journey. */
export interface Facts {
  readonly world: World;
  /** The fingerprints of the secrets that have leaked. */
  readonly leaked: ReadonlySet<string>;
}

/** One command, or one change with kubectl, as the user sees it. */
export interface Command {
  /** For example `cluster rotate`. */
  readonly name: string;
  /** The targets that it names. Empty for a resume. */
  readonly targets: readonly Target[];
  /** The secrets of the bundle that it rotates to. */
  readonly given?: readonly HeldSecret[] | undefined;
  readonly isCompromised: boolean;
  readonly isDryRun: boolean;
  readonly excluded: readonly string[];
  readonly approved: readonly string[];
  /** True if the user chose this command without Ichor's advice. */
  readonly isOwn: boolean;
  /** Ichor has just printed it as the next step, as a remedy or as the way to resume. */
  readonly isAdvised: boolean;
  /** The user means to stop it before its end. */
  readonly isStopped: boolean;
}

/** What a store holds at one moment. */
export interface Stored {
  /** The secrets that the store treats as current. */
  readonly bundle: readonly HeldSecret[];
  /** The new secrets of an unfinished rotation. */
  readonly recorded: readonly HeldSecret[];
  /** The secrets of `bundle` and `recorded` together. */
  readonly all: readonly HeldSecret[];
  readonly retiredKeys: readonly HeldSecret[];
  /** The oldest first. */
  readonly operations: readonly TalosOperation[];
}

/** The problems that the conditions and the UI report. */
export type Views = Readonly<Record<string, readonly string[]>>;

export interface Result extends Command {
  readonly code: number;
  readonly output: string;
  /** What differs afterwards: nodes, and files or objects of the store. */
  readonly changed: readonly string[];
  /** Set for a status of the controller's store. */
  readonly views?: Views | undefined;
  readonly before: Stored;
  readonly after: Stored;
}

/** The state after the user has done all that Ichor asked for. */
export interface Ending {
  /** What Ichor still reports. */
  readonly complaint: string | undefined;
  /** Set if Ichor leaves the rest to its owner: a choice between two ways, or a restore of etcd. */
  readonly decision?: 'choice' | 'restore' | undefined;
  readonly bundle: readonly HeldSecret[];
  /** Every secret in any copy of the store. */
  readonly kept: readonly HeldSecret[];
}

/** Each method returns what is wrong, if anything. */
export interface Check {
  readonly name: string;
  started?(command: Command): undefined;
  /** Ichor is about to apply a config. */
  sent?(machine: SimMachine, config: string): string | undefined;
  /** Ichor is about to reboot a node. */
  rebooted?(machine: SimMachine): string | undefined;
  finished?(result: Result): string | undefined;
  ended?(ending: Ending): string | undefined;
}

export function heldBy({ config, name }: Pick<SimMachine, 'config' | 'name'>): readonly HeldSecret[] {
  return secretsInConfig(config, name);
}

/** The machines that still exist. */
export function membersOf(world: World): SimMachine[] {
  return world.machines().filter((each) => !world.lost.has(each));
}

export function has(secrets: readonly HeldSecret[], { fingerprint }: HeldSecret): boolean {
  return secrets.some((each) => each.fingerprint === fingerprint);
}

/** The secrets that a config would add to a node. */
export function gainedBy(machine: SimMachine, config: string): HeldSecret[] {
  return heldBy({ name: machine.name, config }).filter((each) => !has(heldBy(machine), each));
}

/** The secrets that the first control plane trusts from the start, although they are not in the cluster's bundle. */
export function ownersExtras(world: World, bundle: readonly HeldSecret[]): HeldSecret[] {
  const isCa = ({ target }: HeldSecret): boolean => target === 'talos' || target === 'kubernetes';
  return world.planes().flatMap((plane) => heldBy(plane).filter((each) => isCa(each) && !has(bundle, each)));
}

/** Whether an object in etcd needs a key that is not among these secrets. */
export function lacksKey(world: World, secrets: readonly HeldSecret[]): boolean {
  return storedObjects(world).some(
    ({ key }) => key.provider !== 'identity' && !has(secrets, encryptionKey(Secret.of('encryption-key', key.secret))),
  );
}

export function named(secrets: readonly HeldSecret[]): string {
  return [...new Set(secrets.map(({ target }) => target))].join(', ');
}

export function isRefusal({ code }: Pick<Result, 'code'>): boolean {
  return code === 2 || code === 3 || code === 4;
}

export function isRotation({ name, isDryRun }: Command): boolean {
  return name.startsWith('cluster rotate') && !isDryRun;
}

/** Whether Ichor said that it created an operation. */
export function hasStarted({ output }: Pick<Result, 'output'>): boolean {
  return /^operation \S+ \(uid /m.test(output);
}
