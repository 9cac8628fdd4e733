import { CLAUSES } from '../../../api/v1alpha1/index.ts';
import { type Context, controlPlanes, elapsedSince, firstOf, isKnown, timestamp } from '../context.ts';
import { act, type Blocker, blockedBy, type Decision, waitFor } from '../decision.ts';
import { BEFORE_CHANGE } from '../gates/index.ts';
import { nothingStaged } from '../gates/nothing-staged.ts';
import { hold } from '../hold.ts';
import { nodesApproved } from '../membership/approvals.ts';
import { someNames } from '../names.ts';
import type { MachineObservation } from '../observation.ts';
import { remember } from '../pass.ts';
import { CALL_DEADLINE_MS } from '../quiescence.ts';
import { fix } from '../remedies/remedy.ts';
import { delivered, dueOn } from './delivery.ts';
import { everyNodeRead, noForeignSecrets } from './gates.ts';
import type { MeshReading, NodeJoin } from './observation.ts';
import { heldBy, joinOf, nodeJoin } from './state.ts';
import { hasLoadedIdentity } from './targets.ts';

// The cluster secret is KubeSpan's preshared key, so nodes with different identities cannot reach each other. All nodes
// get the new one at once, in try mode. Unless Ichor commits it, Talos restores the old one by itself.

/** How long Talos runs a trial. Peers behind NAT try each endpoint for 30 s. */
const TRIAL_MS = 180_000;

/** The plan's text for the longest interruption: a full trial, plus the time that the old tunnels need to recover. */
export const MESH_INTERRUPTION = 'traffic between nodes, etcd included, stops for up to 3.5 minutes';

/** How long after a trial starts Ichor may still commit it. The commit must arrive before any node rolls back. */
const COMMIT_WITHIN_MS = TRIAL_MS - CALL_DEADLINE_MS - 15_000;

const NO_IMPACT = { restartsApiServer: false, restartsKubelet: false, changesCas: false };

/** What prevents a trial, and what the user can do about it. */
type Obstacle = readonly [why: string, cure: string];

/** Why a trial of the new identity may not start. */
export function meshBlocker(context: Context): Blocker | undefined {
  if (due(context).length === 0) return undefined;
  const obstacle = whyUnsafe(context) ?? whyRenumbered(context) ?? whyNoDiscovery(context) ?? whyUnaccepted(context);
  if (obstacle === undefined) return undefined;
  const [why, cure] = obstacle;
  const message = `the cluster identity cannot be rotated with KubeSpan: ${why}`;
  return { reason: 'JoinSecretUnsupported', message, remedies: [fix(cure)] };
}

function whyUnsafe(context: Context): Obstacle | undefined {
  if (joinOf(context).isInside)
    return ['Ichor runs inside the mesh', 'Rotate the cluster identity from a directory on a host outside the mesh.'];
  const proxied = context.observation.machines.filter(({ via }) => via !== undefined).map(({ name }) => name);
  if (proxied.length > 0)
    return [
      `Ichor reaches ${someNames(proxied)} only through another node`,
      `Open TCP port 50000 of ${someNames(proxied)} to where Ichor runs.`,
    ];
  const { length } = controlPlanes(context);
  if (length % 2 === 1) return undefined;
  return [
    `a split of the ${length} control planes could leave neither half with quorum`,
    'Add a control plane, so that their number is odd.',
  ];
}

/**
 * Refuses a new cluster identity if a node uses its KubeSpan address for etcd or as its node IP. That address changes
 * with the cluster ID: at once on Talos 1.9, otherwise at its next boot.
 */
function whyRenumbered({ observation }: Context): Obstacle | undefined {
  const node = observation.machines.find((each) => nodeJoin(each)?.mesh?.meshAddress !== undefined);
  return (
    node && [
      `${node.name} uses its KubeSpan address ${nodeJoin(node)?.mesh?.meshAddress} for etcd or as a node IP, and that address changes with the cluster ID`,
      "Move etcd's advertisedSubnets and the kubelet's node IP to another network first.",
    ]
  );
}

/**
 * Refuses a new cluster identity unless the nodes reach the discovery service. Every change of identity, even a
 * rollback, drops a node's KubeSpan peers, and only that service restores them.
 */
function whyNoDiscovery(context: Context): Obstacle | undefined {
  for (const node of due(context)) {
    const error = nodeJoin(node)?.mesh?.discoveryError;
    if (error?.known === false)
      return [
        `Ichor cannot tell whether ${node.name} reaches its discovery service (${error.message})`,
        `Try again when talosctl -n ${node.address} logs controller-runtime works.`,
      ];
    if (error?.value !== undefined)
      return [
        `${node.name} cannot reach its discovery service (${error.value}), and without it not even a rollback restores the tunnels`,
        'Try again two minutes after the discovery service is back.',
      ];
  }
  return undefined;
}

function whyUnaccepted({ observation: { operation } }: Context): Obstacle | undefined {
  const made = operation.status.joinRotation?.meshTrials ?? 0;
  if (made < (operation.spec.rotation?.meshInterruptions ?? 0)) return undefined;
  const how = `${CLAUSES.meshInterruption.cli} or spec.rotation.meshInterruptions.`;
  return made > 0
    ? [`trial ${made} was rolled back`, `Accept another interruption ${how}`]
    : [MESH_INTERRUPTION, `Accept that interruption ${how}`];
}

/** Every KubeSpan node has a tunnel to every other. */
export function meshIsUp(context: Context): Blocker | undefined {
  return missingTunnel(context, () => true);
}

/**
 * Like `meshIsUp`, but each tunnel also needs a handshake with the identity in the node's config. A tunnel counts as up
 * for minutes after its last handshake.
 */
function meshIsRenewed(context: Context): Blocker | undefined {
  return missingTunnel(context, (join, { isCurrent }) => isCurrent && hasLoadedIdentity(join));
}

function missingTunnel(
  context: Context,
  counts: (node: NodeJoin, peer: MeshReading['peers'][number]) => boolean,
): Blocker | undefined {
  const members = context.observation.machines.filter((node) => nodeJoin(node)?.usesKubeSpan);
  for (const node of members) {
    const join = nodeJoin(node);
    const up = join?.mesh?.peers.filter((peer) => peer.isUp && counts(join, peer)) ?? [];
    const labels = new Set(up.map(({ label }) => label));
    const down = members.filter((each) => each !== node && !labels.has(each.name)).map(({ name }) => name);
    if (down.length > 0)
      return {
        reason: 'MeshDown',
        message: `${node.name} has no KubeSpan tunnel to ${someNames(down)}`,
        subject: { node: node.name },
      };
  }
  return undefined;
}

/**
 * Starts the trial of the new cluster identity. It runs before the tokens change, so that an abort after a failed trial
 * has nothing to finish.
 */
export function startTrial(context: Context): Decision | undefined {
  const nodes = due(context).filter(isKnown);
  if (nodes.length === 0) return undefined;
  const own = [everyNodeRead, noForeignSecrets, nothingStaged, meshIsUp, meshBlocker];
  const blocker = firstOf([nodesApproved, ...BEFORE_CHANGE, ...own], context);
  if (blocker !== undefined) return hold(context, blocker);
  const machines = nodes.map(({ name }) => name);
  const effect = { kind: 'apply-configs', machines, join: delivered(context, 'mesh'), tryMs: TRIAL_MS } as const;
  const message = `${someNames(machines)}: trying the new cluster identity on all nodes at once`;
  return act(effect, 'ApplyingConfiguration', message, {
    mark: {
      meshTrials: (context.observation.operation.status.joinRotation?.meshTrials ?? 0) + 1,
      meshTrialStartedAt: timestamp(context),
      applied: nodes.reduce((applied, node) => remember(context, applied, node, NO_IMPACT), context.status.applied),
    },
  });
}

/** Commits a trial or waits for its rollback. Once any node has committed, the others follow without a gate. */
export function superviseTrial(context: Context): Decision | undefined {
  const [target] = delivered(context, 'mesh');
  if (target === undefined || context.stage === 'Pending') return undefined;
  const { machines } = context.observation;
  const changed = machines.filter((node) => heldBy(context, node, 'new').includes(target));
  const trying = changed.filter((node) => nodeJoin(node)?.unsaved === 'trial');
  if (changed.length > trying.length) return commit(context, [...trying, ...due(context)]);
  if (trying.length === 0) return undefined;
  const startedAt = context.observation.operation.status.joinRotation?.meshTrialStartedAt;
  const elapsedMs = elapsedSince(context, startedAt);
  const missing = due(context).map(({ name }) => name);
  const found =
    missing.length > 0
      ? `${someNames(missing)} did not get it`
      : firstOf([...BEFORE_CHANGE, everyNodeRead, meshIsRenewed], context)?.message;
  if (found === undefined && elapsedMs < COMMIT_WITHIN_MS) return commit(context, trying);
  const doing = missing.length === 0 && elapsedMs < COMMIT_WITHIN_MS ? 'trying' : 'waiting for Talos to roll back';
  const blocker: Blocker = {
    reason: 'MeshDown',
    message: `${doing} the new cluster identity: ${found ?? 'it is too late to commit it'}`,
  };
  return elapsedMs > TRIAL_MS + context.settings.graceMs ? blockedBy(blocker) : waitFor(blocker);
}

/**
 * Makes the trial of the new cluster identity permanent. It does not wait for calls in flight, because this apply is
 * safe to repeat and every trial config has already arrived.
 */
function commit(context: Context, nodes: readonly MachineObservation[]): Decision | undefined {
  if (nodes.length === 0) return undefined;
  const stranger = nodesApproved(context);
  if (stranger !== undefined) return hold(context, stranger);
  const machines = nodes.map(({ name }) => name);
  const message = `${someNames(machines)}: committing the new cluster identity`;
  return act({ kind: 'apply-configs', machines, join: delivered(context, 'mesh') }, 'ApplyingConfiguration', message);
}

function due(context: Context): MachineObservation[] {
  return context.observation.machines.filter((node) => dueOn(context, node, 'mesh').length > 0);
}
