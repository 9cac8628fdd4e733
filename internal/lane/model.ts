import type { TalosOperation } from '../../api/v1alpha1/index.ts';
import type { SecretsBundle } from '../../pkg/bundle/index.ts';
import type { Clock } from '../../pkg/clock/index.ts';
import type { AuditLine } from './audit.ts';
import type { Checks } from './checks.ts';
import type { Ichor } from './ichor.ts';
import type { Machine, Readings } from './readings.ts';

/** One check: what was expected, whether it passed, and what was found. */
export interface Check {
  readonly what: string;
  readonly ok: boolean;
  readonly found: string;
}

/** The outcome of a step. `not-done` is a skipped or an incomplete one, and the report gives the reason in `why`. */
export type Outcome = 'passed' | 'failed' | 'not-done';

/** One step, as the report shows it. */
export interface StepReport {
  readonly id: string;
  readonly title: string;
  readonly outcome: Outcome;
  readonly why?: string;
  readonly startedAt: string;
  readonly tookMs: number;
  readonly checks: readonly Check[];
  /** Measurements that do not affect the outcome. */
  readonly figures: Readonly<Record<string, string | number>>;
}

/** The name and the endpoint of a cluster. */
export interface LaneCluster {
  readonly name: string;
  readonly endpoint: string | undefined;
}

/**
 * The results of one run. It contains names, versions, fingerprints and counts, but no keys, tokens or program output.
 */
export interface LaneReport {
  readonly format: 'ichor-lane/1';
  readonly startedAt: string;
  readonly endedAt: string;
  readonly outcome: 'passed' | 'failed' | 'incomplete';
  readonly ichor: string;
  /** The cluster under test. A simulated one is a lab. */
  readonly cluster: LaneCluster & { readonly simulated: boolean };
  readonly machines: readonly {
    readonly name: string;
    readonly role: string;
    readonly talos: string;
    readonly kubelet: string;
  }[];
  readonly steps: readonly StepReport[];
}

/** Powers a node off and on from outside the cluster. Absent if the user gave no commands for it. */
export interface Power {
  off(machine: string): Promise<void>;
  on(machine: string): Promise<void>;
}

/** Replaces the cluster's Talos endpoints and returns the previous ones. */
export type ChangeEndpoints = (
  change: (endpoints: readonly string[]) => readonly string[],
) => Promise<readonly string[]>;

/** The cluster and tools that a step uses. */
export interface LaneContext {
  readonly changeEndpoints: ChangeEndpoints;
  /** The Ichor controller, if one runs the rotations. `kill` is undefined if the user gave no command to kill it. */
  readonly controller?: { readonly kill: (() => Promise<void>) | undefined } | undefined;
  /** Where the report and the snapshots go. */
  readonly reports: string;
  /** Makes git ignore a snapshot that is about to be written. Throws if git would still stage it. */
  guardSnapshot(path: string): Promise<void>;
  readonly machines: readonly Machine[];
  readonly readings: Readings;
  readonly ichor: Ichor;
  readonly clock: Clock;
  /** Aborts on Ctrl-C. A step then undoes its own changes and starts nothing new. */
  readonly interrupted?: AbortSignal | undefined;
  /** Reads the current audit log. */
  audit(): Promise<readonly AuditLine[]>;
  /** Reads the stored operations. */
  operations(): Promise<readonly TalosOperation[]>;
  /** Pauses or resumes an operation, without the delay of starting a process. */
  setPaused(operation: string, paused: boolean): Promise<void>;
  /** Gives up the pods that the certain reboots would erase, and names them. `reboots` is the option's value. */
  acceptLosses(reboots: string | undefined): Promise<string | undefined>;
  /** Reads the current bundle. */
  bundle(): Promise<SecretsBundle>;
  /** The value of `--reboots` for the steps `etcd` and `all`. */
  readonly reboots?: string | undefined;
  readonly power: Power | undefined;
  /** Asks the user a question. Absent if there is no terminal. */
  readonly ask: ((question: string) => Promise<boolean>) | undefined;
  /** Prints one line of progress. */
  say(line: string): void;
  /** What earlier steps left for later ones. */
  readonly memory: LaneMemory;
}

/** Values that the first step records for later steps to compare with. */
export interface LaneMemory {
  configMap?: string;
  snapshot?: { readonly path: string; readonly sha256: string };
  etcdCa?: string | undefined;
}

/** One step of `ichor cluster verify`, such as a test rotation and its checks. */
export interface Step {
  readonly id: string;
  readonly title: string;
  /** How the step disrupts the cluster, as shown in the confirmation prompt. Absent for a step that needs no prompt. */
  readonly disturbs?: string;
  /** The steps that must have run first, because this step uses their results. */
  readonly needs?: readonly string[];
  run(context: LaneContext, checks: Checks): Promise<void>;
}

/**
 * Thrown by a step that cannot run on this cluster. The step is reported as skipped, with the reason, and does not
 * fail.
 */
export class NotDone extends Error {
  constructor(reason: string) {
    super(reason);
    this.name = 'NotDone';
  }
}
