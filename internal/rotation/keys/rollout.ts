import type { Reason } from '../../../api/v1alpha1/index.ts';
import { elapsedSince, timestamp } from '../context.ts';
import { blockedBy, type Decision, PROVING_RECHECK_MS, type StatusPatch, waitFor } from '../decision.ts';
import { hold, sinceLastChange } from '../hold.ts';
import { unproved } from '../proof.ts';
import { acting, type KeyContext, type KeyNode, perform } from './context.ts';
import { clusterHealthy, whyNotLoaded } from './gates.ts';
import { indexesOf, isAt } from './position.ts';
import { isRemoval, POSITIONS, type Position } from './route.ts';

/** The reason that an operation gives while it rolls each config out. */
export const ROLLOUT_REASONS: Readonly<Record<Position, Reason>> = {
  Before: 'Reverting',
  Add: 'ReadOnlyDeploy',
  Promote: 'WritePromote',
  Remove: 'RemovingKeys',
  PromoteFinalName: 'WritePromote',
  RemoveTemporaryName: 'RemovingKeys',
};

/** Whatever was verified for a step is void once a node or the step changes. */
export const UNVERIFIED: StatusPatch = { convergedAt: undefined, storageVerifiedAt: undefined, staleTokens: undefined };

/** How long a scan of etcd permits the removal of keys. etcd may be restored from a backup during a long pause. */
const SCAN_VALID_MS = 300_000;

/** Time for Talos to publish the new static pods after an apply. */
const POD_RENDER_MS = 1_500;

/** Brings the control planes to a position one at a time, and verifies each API server before the next one changes. */
export function rollOut(context: KeyContext, position: Position): Decision | undefined {
  const pending = context.nodes.filter((node) => !isAt(context, node, position));
  const broken = pending.filter((node) => needsRepair(context, node, position));
  // A node with an earlier config may still have a restart ahead of it, so every node must be at rest.
  for (const node of context.nodes.filter((each) => !broken.includes(each))) {
    const why = whyUnverified(context, node);
    if (why !== undefined) return hurry(context, node, position) ?? awaitNode(context, node, position, why);
  }
  const blocker = clusterHealthy(context, broken);
  if (blocker !== undefined) return hold(context.shared, blocker);
  const next = broken[0] ?? pending[0];
  return next && (release(context, position) ?? apply(context, next, position));
}

/** An API server that lacks a key in use, or that the new config has broken, only recovers through another config. */
function needsRepair(context: KeyContext, node: KeyNode, position: Position): boolean {
  if (node.apiServer?.known && node.apiServer.value.ready) return false;
  const wanted = POSITIONS.indexOf(position);
  const indexes = indexesOf(context, node);
  const isSuperseded = indexes.includes(0) && !isAt(context, node, 'Before');
  return isSuperseded || !indexes.includes(wanted - 1);
}

/** Why a node's API server is not yet a new, ready process with the node's keys. */
export function whyUnverified(context: KeyContext, node: KeyNode): string | undefined {
  if (awaitsRestart(context, node)) return `${node.name}: waiting for its API server to restart`;
  const unready = unproved(context.shared, node);
  if (unready !== undefined) return unready.message;
  const running = node.talos.value.apiServers?.length ?? 0;
  const why = running === 1 ? whyNotLoaded(context, node) : `${running} API servers are running`;
  return why && `${node.name}: ${why}`;
}

function awaitsRestart({ status }: KeyContext, { name, talos, keys }: KeyNode): boolean {
  const { restart } = status;
  const before = status.applied.find(({ machine }) => machine === name);
  const { bootId, apiServers = [] } = talos.value;
  // With the keys of before, the apply did not happen.
  if (restart?.machine !== name || restart.keys === keys.value.digest || before?.bootID !== bootId) return false;
  const { server } = keys.value;
  return (
    apiServers.some((id) => id === before.apiServerInstance) ||
    (server.known && server.value.startedAt === restart.processStartedAt)
  );
}

/** A running kubelet takes about a minute to replace a static pod. A restarted one does it at once. */
function hurry(context: KeyContext, node: KeyNode, position: Position): Decision | undefined {
  const { restart } = context.status;
  const { file, layoutDigest } = node.keys.value;
  if (restart === undefined || restart.kubeletRestarted || !awaitsRestart(context, node)) return undefined;
  if (!file.known || file.value.layoutDigest !== layoutDigest || sinceLastChange(context.shared) < POD_RENDER_MS)
    return undefined;
  return {
    ...acting(
      { kind: 'restart-kubelet', machine: node.name },
      ROLLOUT_REASONS[position],
      `${node.name}: restarting the kubelet to replace the API server`,
    ),
    mark: { restart: { ...restart, kubeletRestarted: true } },
  };
}

function awaitNode({ shared }: KeyContext, { name }: KeyNode, position: Position, message: string): Decision {
  return sinceLastChange(shared) < shared.settings.graceMs
    ? waitFor({ reason: ROLLOUT_REASONS[position], message, machines: [name] }, PROVING_RECHECK_MS)
    : blockedBy({ reason: 'ApiServerNotReady', message });
}

function release({ record, shared, status }: KeyContext, position: Position): Decision | undefined {
  if (record?.encryption === undefined || !(isRemoval(position) || position === 'Before')) return undefined;
  if (elapsedSince(shared, status.scannedAt) < SCAN_VALID_MS) return undefined;
  return perform({ kind: 'release-keys', position }, position === 'Before' ? 'Reverting' : 'VerifyingKeys');
}

function apply(
  { shared, status, observation }: KeyContext,
  { name, talos, keys }: KeyNode,
  position: Position,
): Decision {
  const { bootId, apiServers: [apiServerInstance] = [] } = talos.value;
  const { server, digest } = keys.value;
  const { stage } = observation.operation.status;
  return {
    ...perform({ kind: 'apply-keys', machine: name, position }, ROLLOUT_REASONS[position]),
    mark: {
      ...UNVERIFIED,
      ...(!isRemoval(position) && { rewrite: undefined }),
      applied: [
        ...status.applied.filter(({ machine }) => machine !== name),
        {
          machine: name,
          stage,
          bootID: bootId,
          ...(apiServerInstance !== undefined && { apiServerInstance }),
          appliedAt: timestamp(shared),
        },
      ],
      restart: {
        machine: name,
        keys: digest,
        processStartedAt: (server.known && server.value.startedAt) || 0,
        kubeletRestarted: false,
      },
    },
  };
}
