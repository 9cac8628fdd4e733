import { type CaRotationStatus, tracksOf } from '../../api/v1alpha1/index.ts';
import { workerBatchSize } from './batch-size.ts';
import {
  type Context,
  controlPlanes,
  firstAnswer,
  firstOf,
  isKnown,
  type KnownMachine,
  timestamp,
  workers,
} from './context.ts';
import type { Blocker, Decision, Effect } from './decision.ts';
import { act } from './decision.ts';
import { mayRestartEtcd } from './etcd-restart.ts';
import { everyMachineKnown } from './gates/every-machine-known.ts';
import { BEFORE_CHANGE, BEFORE_ETCD_RESTART } from './gates/index.ts';
import { hold } from './hold.ts';
import { kubeletRestart } from './kubelet-restart.ts';
import { nodesApproved } from './membership/approvals.ts';
import { merged } from './merged.ts';
import { apiServerUnclear, appliedTo, hasRebooted, startedTooEarly, unproved } from './proof.ts';
import { awaitRestarts } from './restart.ts';
import {
  askTracks,
  bootChangeFor,
  type Change,
  changesFor,
  type Impact,
  isCutOff,
  isPending,
  withoutCutOff,
} from './track.ts';
import { holdsVirtualIp } from './virtual-ip.ts';

/**
 * The config rollout that all operations share. It brings every node to the current stage's config: control planes one
 * at a time, each verified before the next (Talos does not coordinate API server restarts), then one worker as a
 * canary, then the other workers in batches. It runs in every reconcile, so a node that is new, was replaced or went
 * back reopens the stage.
 */
export function pass(context: Context): Decision | undefined {
  const unknown = nodesApproved(context) ?? everyMachineKnown(context);
  if (unknown !== undefined) return hold(context, unknown);
  const inspected = askTracks(context, (track) => track.inspect?.(context));
  if (inspected !== undefined) return inspected;
  const early = askTracks(context, (track) => track.workersFirst?.(context));
  return (early && passWorkers(context, early)) ?? passControlPlanes(context) ?? passWorkers(context, context);
}

/**
 * Updates the control planes one at a time. A changed node is verified before another one changes, even if an earlier
 * node has meanwhile reverted its config.
 */
function passControlPlanes(context: Context): Decision | undefined {
  const all = controlPlanes(context).filter(isKnown);
  const pending = all.filter((machine) => isPending(context, machine));
  const current = all.filter((machine) => !pending.includes(machine));
  // A node that was cut off is reported first, because the other etcd members cannot connect until its etcd restarts.
  const wasLeft = (machine: KnownMachine): number => Number(appliedTo(context, machine)?.leftBehind === true);
  current.sort((a, b) => wasLeft(b) - wasLeft(a));
  const restart = firstAnswer(all, (machine) => kubeletRestart(context, machine));
  if (restart !== undefined) return restart;
  const awaited = (blocker: Blocker | undefined): Decision | undefined =>
    blocker && (context.tracks[0]?.awaitNode?.(context, blocker) ?? hold(context, blocker));
  // A node that went back to an earlier config, and is cut off by it, becomes ready only after its next apply.
  const stranded = pending.filter((node) => changesFor(context, node).some((each) => each.isLagging && each.isCutOff));
  const waiting =
    awaited(firstAnswer(current, (machine) => unproved(context, machine))) ??
    awaitRestarts(context, stranded) ??
    awaited(firstAnswer(pending, (machine) => unsettled(context, machine)));
  if (waiting !== undefined) return waiting;
  const next =
    pending.find((machine) => isCutOff(context, machine)) ??
    pending.find((machine) => changesFor(context, machine).some(({ isLagging }) => isLagging)) ??
    nextPlane(context, pending);
  if (next === undefined) return undefined;
  const gate = inTheWay(context, next);
  return gate === undefined ? apply(context, [next]) : hold(context, gate);
}

/**
 * Blocks until a node has loaded its present config, where Ichor can check that, before it gets the next one. A restart
 * for the present config may still be pending.
 */
function unsettled(context: Context, machine: KnownMachine): Blocker | undefined {
  const tracks = context.tracks.filter((track) => track.unloaded !== undefined);
  if (tracks.length === 0 || isCutOff(context, machine)) return undefined;
  return unproved({ ...context, tracks, status: { ...context.status, applied: [] } }, machine);
}

/**
 * The control plane to update next. The kube-controller-manager leader goes last if kubelets are about to request
 * certificates. Nothing signs them for about 15 s after it restarts, and a kubelet that waits for one cannot restart
 * its kube-apiserver.
 */
function nextPlane({ observation }: Context, behind: readonly KnownMachine[]): KnownMachine | undefined {
  const { controllerManager } = observation.kubernetes;
  const signer = controllerManager?.known === true ? controllerManager.value : undefined;
  const others = behind.filter((machine) => machine.name !== signer);
  return others.find((machine) => !holdsVirtualIp(machine)) ?? others[0] ?? behind[0];
}

/** Rolls `part` of the operation out to the workers. The gates still cover the whole operation. */
function passWorkers(context: Context, part: Context): Decision | undefined {
  const all = workers(context)
    .filter(isKnown)
    .filter(({ name }) => !context.cutOff?.has(name));
  const behind = all.filter((machine) => isPending(part, machine));
  // Once all workers are updated, skip verifying those that still need a reboot. With the old Talos token they get no
  // new certificate from trustd, so the reboot would wait forever.
  const due = all.filter((each) => (behind.length > 0 ? !behind.includes(each) : !bootChangeFor(context, each)));
  const blocker = firstAnswer(due, (machine) => unproved(part, machine));
  if (blocker !== undefined) return hold(context, blocker);
  const [first] = behind;
  if (first === undefined) return undefined;
  const left = behind.find((machine) => isCutOff(context, machine));
  const gate = inTheWay(context, left ?? first);
  if (gate !== undefined) return hold(context, gate);
  if (left !== undefined) return apply(context, [left], part);
  const isCanary = behind.length === all.length;
  return apply(context, behind.slice(0, isCanary ? 1 : workerBatchSize(context)), part);
}

/** Why this node cannot be changed now. */
function inTheWay(context: Context, machine: KnownMachine): Blocker | undefined {
  const isAskedOfOthers = isCutOff(context, machine) || (machine.role === 'worker' && isAnyPlaneAlong(context));
  const asked = isAskedOfOthers ? withoutCutOff(context) : context;
  const gates = mayRestartEtcd(context, machine) && !isAskedOfOthers ? BEFORE_ETCD_RESTART : BEFORE_CHANGE;
  return firstOf(gates, { ...asked, rebooted: machine.name }) ?? apiServerUnclear(asked, machine);
}

/**
 * Whether a control plane can serve the workers. If so, they do not wait for one that is cut off, which in Dropping
 * gets its config after them (docs/adr/0009-workers-drop-the-kubernetes-ca-first.md).
 */
function isAnyPlaneAlong(context: Context): boolean {
  return controlPlanes(context)
    .filter(isKnown)
    .some((machine) => !isCutOff(context, machine));
}

/** Builds the action that sends each node all of its pending changes in one apply. `part` limits the secrets. */
export function apply(context: Context, machines: readonly KnownMachine[], part: Context = context): Decision {
  const changes = machines.flatMap((machine) => changesFor(part, machine));
  const before = firstAnswer(changes, (change) => change.before?.(part));
  if (before !== undefined) return before;
  const names = machines.map((machine) => machine.name);
  const [first] = changes;
  if (first === undefined) throw new Error(`${names.join(', ')} needs no change`);
  const applied = machines.reduce(
    (earlier, machine) => remember(context, earlier, machine, impactOf(changesFor(context, machine))),
    context.status.applied,
  );
  const mark = { ...merged(changes.map((change) => change.mark?.(names))), applied };
  return act(effectOf(names, changes), first.reason, first.message(names.join(', ')), { mark });
}

function effectOf(names: readonly string[], changes: readonly Change[]): Effect {
  const change = merged(changes.map(({ part }) => part));
  const [machine] = names;
  if (machine === undefined || names.length > 1) return { kind: 'apply-configs', machines: names, ...change };
  // A change of only the keys has its own effect name in the audit log.
  return { kind: changes.every(({ part }) => part.position) ? 'apply-keys' : 'apply-config', machine, ...change };
}

function impactOf(changes: readonly Change[]): Impact {
  return {
    restartsApiServer: changes.some((change) => change.restartsApiServer),
    restartsKubelet: changes.some((change) => change.restartsKubelet),
    changesCas: changes.some((change) => change.changesCas),
    isLeftBehind: changes.some((change) => change.isLeftBehind),
  };
}

/** Records a node's state before an apply, in place of its earlier entry. Verification compares the node with it. */
export function remember(
  context: Context,
  applied: CaRotationStatus['applied'],
  machine: KnownMachine,
  impact: Impact,
): CaRotationStatus['applied'] {
  const { bootId, configDigest, kubelet, apiServers = [], apiServerPods = [] } = machine.talos.value;
  const [apiServerInstance] = apiServers;
  const apiServerPod = apiServerPods.length === 1 ? apiServerPods[0] : undefined;

  const entry = {
    machine: machine.name,
    stage: context.stage,
    bootID: bootId,
    ...(impact.restartsApiServer && apiServerInstance !== undefined && { apiServerInstance }),
    // Record the pod even if it has no running container, because the kubelet is about to start one in it.
    ...(impact.restartsApiServer && apiServerPod !== undefined && { apiServerPod }),
    ...(kubelet.startedAt !== undefined && impact.restartsKubelet
      ? { kubeletStartedAt: new Date(kubelet.startedAt).toISOString() }
      : {}),
    ...(impact.isLeftBehind || startedTooEarly(context, machine) ? { leftBehind: true } : {}),
    // Record the config digest, which later shows whether the apply happened. A rotation of only CAs needs none,
    // because it always resends a lost change. Other changes may be withdrawn, and the node is then verified as it is.
    ...(impact.changesCas && tracksOf(context.observation.operation.spec).length === 1 ? {} : { configDigest }),
    // A key change can follow this stage's reboot. Keep the fact that the node has rebooted for its CAs.
    ...(!impact.changesCas && hasRebooted(context, machine) && { rebooted: true }),
    ...(!impact.changesCas && appliedTo(context, machine)?.spared && { spared: true }),
    appliedAt: timestamp(context),
  };
  return [...applied.filter((each) => each.machine !== machine.name), entry];
}
