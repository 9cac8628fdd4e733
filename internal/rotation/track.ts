import type { OperationStage, Reason, Target } from '../../api/v1alpha1/index.ts';
import {
  type Context,
  controlPlanes,
  firstAnswer,
  type Gate,
  isKnown,
  type KnownMachine,
  type Step,
} from './context.ts';
import type { Act, Blocker, ConfigChange, Decision, StatusPatch } from './decision.ts';
import { etcdCasRestartApiServers } from './etcd-restart.ts';
import { mayReboot } from './reboot/need.ts';

/** What an apply does to a node. */
export interface Impact {
  readonly restartsApiServer: boolean;
  readonly restartsKubelet: boolean;
  /** Whether the apply changes CAs. etcd and the open connections of apid keep the old CAs until they restart. */
  readonly changesCas: boolean;
  /** The node came back with secrets that the cluster has left, and its running services have loaded them. */
  readonly isLeftBehind?: boolean;
}

/** A pending change to one kind of secret on one node. One apply carries all of the node's pending changes. */
export interface Change extends Impact {
  readonly part: ConfigChange;
  readonly reason: Reason;
  readonly message: (nodes: string) => string;
  /** The node is more than one step behind, so it goes first. */
  readonly isLagging: boolean;
  /** The node cannot become healthy without the change, so the gates check only the others. */
  readonly isCutOff: boolean;
  /** A final step to run just before the apply. */
  readonly before?: Step;
  /** Returns the status changes to store before the apply. */
  readonly mark?: (nodes: readonly string[]) => StatusPatch;
}

/** A change that Talos loads only at boot. It is staged just before the node's reboot. */
export interface BootChange {
  /** The config change to stage. Absent if the node's config already has it. */
  readonly part?: ConfigChange;
  /** What the node loads, for messages. */
  readonly what: string;
  /** Why another reboot would not help. */
  readonly blocker: Blocker | undefined;
  /** The status changes to store before the reboot. */
  readonly mark?: StatusPatch;
  /** The node does not work until it reboots, so it goes first and the gates check only the others. */
  readonly isDown?: boolean;
}

/** The state of a rotation record, which keeps new secrets until the bundle has them. */
export interface RecordState {
  readonly targets: readonly Target[];
  readonly exists: boolean;
  /** The uid of the operation that wrote it, if that was another one. */
  readonly adoptedFrom?: string | undefined;
  /** Whether the bundle holds the new secrets. */
  readonly isSaved: boolean;
  /**
   * The state of the last verification, if the bundle is replaced only after it. Absent if the bundle is replaced as
   * Finalizing starts.
   */
  readonly verification?: 'pending' | 'passed';
  /**
   * Why the rotation record cannot be used: it is damaged, missing, or holds other secrets than this operation started
   * with.
   */
  readonly problem?: Blocker | undefined;
}

/**
 * A track is the logic for one kind of secret (CAs, keys or join secrets), or for a repair. An operation is a list of
 * tracks that share one lifecycle (decide.ts), one sequence of stages (stages.ts) and one rollout (pass.ts). Every
 * method is pure.
 */
export interface Track {
  record(context: Context): RecordState;
  /** Whether changing these secrets replaces kube-apiserver. */
  restartsApiServer(context: Context): boolean;

  /** Why the operation cannot start. This runs for every kind of secret before any new secret is stored. */
  preflight: Gate;
  /** Stores the new secrets, and does whatever else must precede the first apply. */
  prepare: Step;
  /**
   * The stage that the nodes' configs show. It is past Accepting only if an earlier operation's rotation record was
   * reused, or the status was restored.
   */
  reached?(context: Context): OperationStage;
  /** What to write when the operation enters a stage. */
  enter?(context: Context, stage: OperationStage): Pick<Act, 'reason' | 'message' | 'after'> | undefined;

  /** A step that takes precedence over everything else, even in a paused or deleted operation. */
  urgent?: Step;
  /** Work that may start before the stage's rollout has finished. */
  alongside?: Step;
  /** Checks that the nodes' configs are ones that this operation can continue from. */
  inspect?: Step;
  /** The config change that the node needs next; `undefined` if its config is current. */
  change(context: Context, node: KnownMachine): Change | undefined;
  /** What the node gets with a reboot, after the rollout. */
  bootChange?(context: Context, node: KnownMachine): BootChange | undefined;
  /** The context narrowed to the secrets that workers must get now, before the remaining control planes, if any. */
  workersFirst?(context: Context): Context | undefined;
  /** What Talos has rendered on the node in place of the expected secrets. */
  unrendered(context: Context, node: KnownMachine): string | undefined;
  /** What the node's restarted processes use in place of the expected secrets. */
  unloaded?(context: Context, node: KnownMachine): string | undefined;
  /** Builds the wait for a node that is not verified yet. It is called only on the first entry of `context.tracks`. */
  awaitNode?(context: Context, blocker: Blocker): Decision;
  /** Looks for a cause of a wait or a block that is specific to this kind of secret. */
  explain?(context: Context, decision: Decision): Decision;

  /** Extra gates that run after the common ones, before a stage ends. */
  readonly stageGates: readonly Gate[];
  /** What else the stage needs once every node is verified: waits, probes, the rewrite. */
  settle: Step;
  /** The last checks and clean-up, after the bundle is replaced. */
  conclude: Step;
  /** The result, for the operation's last message. */
  outcome(context: Context): string;

  /** Brings the nodes and the bundle into agreement again after the operation was deleted. */
  abort: Step;
  /** What an abort leaves behind, as clauses of its last message. */
  leftovers?(context: Context): readonly string[];
}

/** Calls `ask` for each kind of secret in the operation, and returns the first result that is not `undefined`. */
export function askTracks<T>(context: Context, ask: (track: Track) => T | undefined): T | undefined {
  return firstAnswer(context.tracks, ask);
}

/** What the next apply to this node carries. Empty if its config is current. */
export function changesFor(context: Context, node: KnownMachine): Change[] {
  return context.tracks.map((track) => track.change(context, node)).filter((change) => change !== undefined);
}

/** Whether the node's config still needs any change. */
export function isPending(context: Context, node: KnownMachine): boolean {
  return context.tracks.some((track) => track.change(context, node) !== undefined);
}

/** Whether the node cannot become healthy before it gets its next config. */
export function isCutOff(context: Context, node: KnownMachine): boolean {
  return context.tracks.some((track) => track.change(context, node)?.isCutOff === true);
}

/** The context for gates that must not wait for the nodes that are cut off, or down until they reboot. */
export function withoutCutOff(context: Context): Context {
  const left = context.observation.machines.filter(
    (each) => isKnown(each) && (isCutOff(context, each) || bootChangeFor(context, each)?.isDown),
  );
  return { ...context, cutOff: new Set([...(context.cutOff ?? []), ...left.map((each) => each.name)]) };
}

/** What the node's next reboot carries. */
export function bootChangeFor(context: Context, node: KnownMachine): BootChange | undefined {
  return askTracks(context, (track) => track.bootChange?.(context, node));
}

/** Whether the operation reboots control planes, for the etcd CA or for a change that needs it. */
export function rebootsControlPlanes(context: Context): boolean {
  const planes = controlPlanes(context).filter(isKnown);
  return mayReboot(context.targets) || planes.some((plane) => bootChangeFor(context, plane));
}

/** Whether any of the operation's changes replaces kube-apiserver. */
export function anyRestartsApiServer(context: Context): boolean {
  return context.tracks.some((track) => track.restartsApiServer(context)) || etcdCasRestartApiServers(context);
}

/** Narrows a context to the one kind of secret that `track` handles. */
export function alone(context: Context, track: Track): Context {
  return { ...context, tracks: [track], targets: [] };
}
