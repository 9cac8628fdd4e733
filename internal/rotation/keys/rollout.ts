import type { Reason } from '../../../api/v1alpha1/index.ts';
import { type Context, isLeader, type KnownMachine } from '../context.ts';
import { blockedBy, type Decision, PROVING_RECHECK_MS, type StatusPatch } from '../decision.ts';
import { etcdIsWhole } from '../gates/etcd-is-whole.ts';
import { hold } from '../hold.ts';
import { isServing } from '../restart.ts';
import type { Change, Track } from '../track.ts';
import { awaitedText } from '../wait-wording.ts';
import { type KeyContext, type KeyNode, keysOf, perform } from './context.ts';
import { STEP_WORDS } from './effects.ts';
import { whyNotLoaded } from './gates.ts';
import { hasRemovedLeakedKeys, indexesOf, isAt } from './position.ts';
import { isRetryDue } from './retry.ts';
import { isRemoval, POSITIONS, type Position } from './route.ts';
import { changesEncryption } from './targets.ts';

/** The reason that an operation gives while it rolls each config out. */
export const ROLLOUT_REASONS: Readonly<Record<Position, Reason>> = {
  Before: 'Reverting',
  Add: 'ReadOnlyDeploy',
  Promote: 'WritePromote',
  Remove: 'RemovingKeys',
  PromoteFinalName: 'WritePromote',
  RemoveTemporaryName: 'RemovingKeys',
};

/** Clears a step's verification results, which are invalid once a node or the step changes. */
export const UNVERIFIED: StatusPatch = {
  convergedAt: undefined,
  storageVerifiedAt: undefined,
  staleTokens: undefined,
  kubeletRestarts: undefined,
  verifiedAt: undefined,
};

/**
 * How long after a scan of etcd the same process may remove keys. It is limited because etcd may be restored in a
 * pause.
 */
const SCAN_VALID_MS = 300_000;

type Rollout = Required<Pick<Track, 'restartsApiServer' | 'change' | 'unrendered' | 'unloaded' | 'awaitNode'>>;

/** The rollout methods that bring every control plane to the key config that `goalOf` returns. */
export function rolloutTo(goalOf: (context: KeyContext) => Position): Rollout {
  return {
    restartsApiServer: () => true,
    change: onNode((keys, node) => changeOf(keys, node, goalOf(keys))),
    unrendered: onNode(({ targets }, { keys: { value } }) =>
      changesEncryption(targets) && value.file.known && value.file.value.layoutDigest !== value.layoutDigest
        ? 'Talos has not written the encryption config yet'
        : undefined,
    ),
    unloaded: onNode((keys, node) => {
      const running = node.talos.value.apiServers?.length ?? 0;
      return running === 1 ? whyNotLoaded(keys, node) : `${running} API servers are running`;
    }),
    awaitNode(context, blocker) {
      const held = hold(context, {
        ...blocker,
        reason: 'ApiServerNotReady',
        awaits: awaitedText(blocker, context.observation),
      });
      // A wait must be told from an apply, by its component or else by its reason.
      const isOfNode = blocker.reason === 'ProvingMachine' && blocker.subject?.component === undefined;
      const reason = isOfNode ? blocker.reason : ROLLOUT_REASONS[goalOf(keysOf(context))];
      return held.kind === 'wait' ? { ...held, reason, recheckAfterMs: PROVING_RECHECK_MS } : held;
    },
  };
}

function onNode<T>(
  ask: (keys: KeyContext, node: KeyNode) => T | undefined,
): (context: Context, machine: KnownMachine) => T | undefined {
  return (context, { name }) => {
    const keys = keysOf(context);
    const node = keys.nodes.find((each) => each.name === name);
    return node && ask(keys, node);
  };
}

/**
 * The next key change that moves a node towards `goal`. A node that is several steps behind first gets the step before
 * `goal`, so that it can read whatever the next node starts to write.
 */
function changeOf(context: KeyContext, node: KeyNode, goal: Position): Change | undefined {
  if (isAt(context, node, goal)) return undefined;
  const previous = POSITIONS.indexOf(goal) - 1;
  const indexes = indexesOf(context, node);
  const isLagging = indexes.length > 0 && Math.max(...indexes) < previous;
  // Skip the step before `goal` if any node is past `goal`: that node has removed the key that this step encrypts with.
  const isAnyAhead = context.nodes.some((other) => Math.min(...indexesOf(context, other)) > previous + 1);
  const position = (isLagging && !isAnyAhead && POSITIONS[previous]) || goal;
  const isSuperseded = indexes.includes(0) && !isAt(context, node, 'Before');
  return {
    part: { position },
    reason: ROLLOUT_REASONS[position],
    message: (nodes) => `${STEP_WORDS[position]} on ${nodes}`,
    restartsApiServer: true,
    restartsKubelet: false,
    changesCas: false,
    isLagging,
    // Let the gates skip an API server that lacks a key in use, or that the new config has broken. Only another config
    // can fix it. An abort also names a node that is broken in another way.
    isCutOff:
      context.shared.cutOff?.has(node.name) === true ||
      (!isServing(node) && (isSuperseded || !indexes.includes(previous))),
    before: () => (position === goal ? release(context, goal) : undefined),
    // Clear the verification results. For a lagging node, also discard the last scan of etcd, because the node has been
    // encrypting with an earlier key.
    mark: () => ({
      ...UNVERIFIED,
      ...(isLagging && { scannedAt: undefined }),
      ...(!isRemoval(goal) && { rewrite: undefined }),
    }),
  };
}

function release(context: KeyContext, position: Position): Decision | undefined {
  const { record, status } = context;
  if (record?.encryption === undefined || !(isRemoval(position) || position === 'Before')) return undefined;
  if (status.scannedAt !== undefined && !isRetryDue(context, { time: status.scannedAt }, SCAN_VALID_MS))
    return undefined;
  // The scan reads the leader. The gates of an abort skip a broken node, which may be that leader.
  const isBlind = position === 'Before' && !context.nodes.some(isLeader);
  const fault = isBlind ? etcdIsWhole({ ...context.shared, cutOff: new Set() }) : undefined;
  if (fault !== undefined) return hold(context.shared, fault);
  const { unreadable } = status;
  // If the scan finds an object under an old key, a rotation normally rewrites the objects again. It cannot once a node
  // has removed a leaked key, so it blocks.
  const cannotReturn = position === 'Remove' && hasRemovedLeakedKeys(context);
  if (cannotReturn && unreadable?.message !== undefined && !isRetryDue(context, unreadable, SCAN_VALID_MS))
    return blockedBy({ reason: 'ObjectUnreadable', message: unreadable.message });
  return perform({ kind: 'release-keys', position }, position === 'Before' ? 'Reverting' : 'VerifyingKeys');
}
