import type { OperationStage, Reason, Target } from '../../api/v1alpha1/index.ts';
import {
  anyTarget,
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

/** What an apply does to a node. */
export interface Impact {
  readonly restartsApiServer: boolean;
  readonly restartsKubelet: boolean;
  /** etcd and the open connections of apid keep the old CAs until they restart. */
  readonly changesCas: boolean;
  /** The node cannot become healthy without the change, so the gates check only the others. */
  readonly isCutOff: boolean;
}

/** What one track has to change on one node. One apply carries the changes of all tracks. */
export interface Change extends Impact {
  readonly part: ConfigChange;
  readonly reason: Reason;
  readonly message: (nodes: string) => string;
  /** The node is more than one step behind, so it goes first. */
  readonly isLagging: boolean;
  /** A final step to run just before the apply. */
  readonly before?: Step;
  /** Written before the apply. */
  readonly mark?: (nodes: readonly string[]) => StatusPatch;
}

/** A change that Talos loads only at boot. It is staged just before the node's reboot. */
export interface BootChange {
  /** Absent if the node's config already has it. */
  readonly part?: ConfigChange;
  /** What the node loads, for messages. */
  readonly what: string;
  /** Why another reboot would not help. */
  readonly blocker: Blocker | undefined;
  /** Written before the reboot. */
  readonly mark?: StatusPatch;
  /** The node does not work until it reboots, so it goes first and the gates check only the others. */
  readonly isDown?: boolean;
}

/** The state of the record in which a track keeps its new secrets until the bundle has them. */
export interface RecordState {
  readonly targets: readonly Target[];
  readonly exists: boolean;
  /** The uid of the operation that wrote it, if that was another one. */
  readonly adoptedFrom?: string | undefined;
  /** Whether the bundle holds the new secrets. */
  readonly isSaved: boolean;
  /** Set if the bundle is replaced only after the last verification. Otherwise it is replaced as Finalizing starts. */
  readonly verification?: 'pending' | 'passed';
  /** Why it cannot be used: it is damaged, missing, or holds other secrets than this operation started with. */
  readonly problem?: Blocker | undefined;
}

/**
 * One family of secrets. An operation is a list of tracks that share one lifecycle (decide.ts), one sequence of stages
 * (stages.ts) and one rollout (pass.ts). Every method is pure.
 */
export interface Track {
  record(context: Context): RecordState;
  /** Whether any of its changes replaces kube-apiserver. */
  restartsApiServer(context: Context): boolean;

  /** Why the operation cannot start. Every track is asked before any of them stores a secret. */
  preflight: Gate;
  /** Stores the new secrets, and does whatever else must precede the first apply. */
  prepare: Step;
  /** The stage that the nodes' configs show. It is past Accepting only if the record was adopted or the status restored. */
  reached?(context: Context): OperationStage;
  /** What to write when the operation enters a stage. */
  enter?(context: Context, stage: OperationStage): Pick<Act, 'reason' | 'message' | 'after'> | undefined;

  /** A step that takes precedence over everything else, even in a paused or deleted operation. */
  urgent?: Step;
  /** Work that may start before the stage's rollout has finished. */
  alongside?: Step;
  /** Checks that the nodes' configs are ones that this operation can continue from. */
  inspect?: Step;
  /** `undefined` if the node's config is current. */
  change(context: Context, node: KnownMachine): Change | undefined;
  /** What the node gets with a reboot, after the rollout. */
  bootChange?(context: Context, node: KnownMachine): BootChange | undefined;
  /** The part of the operation that workers get before the remaining control planes, if there is one now. */
  workersFirst?(context: Context): Context | undefined;
  /** What Talos has rendered on the node in place of the expected secrets. */
  unrendered(context: Context, node: KnownMachine): string | undefined;
  /** What the node's restarted processes use in place of the expected secrets. */
  unloaded?(context: Context, node: KnownMachine): string | undefined;
  /** Builds the decision to wait for a node. Only the first track's method is used. */
  awaitNode?(context: Context, blocker: Blocker): Decision;
  /** Finds the cause of a wait or a block, where only this track can. */
  explain?(context: Context, decision: Decision): Decision;

  /** Checked after the common gates, before a stage ends. */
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

/** The first result that is not `undefined`, in the operation's order of tracks. */
export function askTracks<T>(context: Context, ask: (track: Track) => T | undefined): T | undefined {
  return firstAnswer(context.tracks, ask);
}

/** What the next apply to this node carries. Empty if its config is current. */
export function changesFor(context: Context, node: KnownMachine): Change[] {
  return context.tracks.map((track) => track.change(context, node)).filter((change) => change !== undefined);
}

/** Whether the node's config lacks a change of any track. */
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
  return { ...context, cutOff: new Set(left.map((each) => each.name)) };
}

/** What the node's next reboot carries. */
export function bootChangeFor(context: Context, node: KnownMachine): BootChange | undefined {
  return askTracks(context, (track) => track.bootChange?.(context, node));
}

/** Whether the operation reboots control planes, for the etcd CA or for a change that needs it. */
export function rebootsControlPlanes(context: Context): boolean {
  const planes = controlPlanes(context).filter(isKnown);
  return anyTarget(context, (target) => target.rolled) || planes.some((plane) => bootChangeFor(context, plane));
}

/** Whether any track replaces kube-apiserver. */
export function anyRestartsApiServer(context: Context): boolean {
  return context.tracks.some((track) => track.restartsApiServer(context)) || etcdCasRestartApiServers(context);
}

/** The context of an operation that has only this track. */
export function alone(context: Context, track: Track): Context {
  return { ...context, tracks: [track], targets: [] };
}
