import { brokenPlane, brokenWorkers, hasEtcdFault, holdsNewCas, holdsNewKeys } from './broken.ts';
import { conditionOf, setCondition } from './ca/stages/condition.ts';
import { caTrack } from './ca/track.ts';
import { type Context, cordonedByUs, firstAnswer, workers } from './context.ts';
import type { Decision } from './decision.ts';
import { act } from './decision.ts';
import { everyMachineKnown } from './gates/every-machine-known.ts';
import { joinTrack } from './join/track.ts';
import { keyTrack } from './keys/track.ts';
import { abandonableNow, isSuperseded } from './position.ts';
import { start } from './stages.ts';
import { askTracks } from './track.ts';

/**
 * Aborts a deleted operation while that is still possible: its changes are undone, and then the rotation records are
 * removed. Past the point of no return, the status reports once that it is too late, and the operation continues.
 */
export function aborted(context: Context): Decision | undefined {
  const { metadata, status } = context.observation.operation;
  if (metadata.deletionTimestamp === undefined) return undefined;
  const { abandonable, why, stage } = abandonableNow(context);
  if (!abandonable && isSuperseded(context)) {
    const message = 'its record is gone and the nodes match the bundle, so there is nothing to finish or roll back';
    return act({ kind: 'abandon', uncordon: [], keepsRecord: true }, 'Abandoning', message);
  }
  if (!abandonable) return held(context, `in ${stage} it is too late to roll back: ${why}`);
  // A restored status may say Pending although nodes have changed. Nothing is rolled back in Pending, so first move to
  // the stage that the nodes have reached.
  if (status.stage === 'Pending' && stage !== 'Pending') return start(context);
  return repairPlane(context) ?? repairWorkers(context) ?? undo(context, context.tracks) ?? release(context, why);
}

/**
 * Aborts in reverse order, so that the keys roll back before the CAs. The CA rollback needs every API server, and only
 * the key rollback can restore one that a key change broke.
 */
function undo(context: Context, tracks: Context['tracks']): Decision | undefined {
  return firstAnswer(tracks.toReversed(), (track) => track.abort(context));
}

/**
 * Rolls a broken control plane back before any other node changes. The gates skip it and the workers, which may depend
 * on it. Afterwards it holds nothing to take back, so every gate waits for it again.
 */
function repairPlane(context: Context): Decision | undefined {
  const plane = context.stage === 'Pending' ? undefined : brokenPlane(context);
  if (plane === undefined) return undefined;
  // Keys can stop only the API server, and their rollback scans etcd and needs every node.
  const suspectsKeys = !hasEtcdFault(plane) && plane.talos.value.kubelet.healthy && !everyMachineKnown(context);
  const track = (suspectsKeys && holdsNewKeys(context, plane)) || !holdsNewCas(context, plane) ? keyTrack : caTrack;
  return track.abort(skipping(context, [plane, ...workers(context)]));
}

/**
 * Rolls the control planes back without waiting for broken workers, and then those workers. The join secrets come
 * afterwards: an abort goes on replacing them, which must not spread a fault.
 */
function repairWorkers(context: Context): Decision | undefined {
  const broken = context.stage === 'Pending' ? [] : brokenWorkers(context);
  const reversible = context.tracks.filter((track) => track !== joinTrack);
  return broken.length === 0 ? undefined : undo(skipping(context, broken), reversible);
}

function skipping(context: Context, nodes: readonly { readonly name: string }[]): Context {
  return { ...context, cutOff: new Set(nodes.map(({ name }) => name)) };
}

function held(context: Context, message: string): Decision | undefined {
  if (conditionOf(context, 'DeletionHeld')?.status === 'True') return undefined;
  return setCondition('DeletionHeld', true, { reason: 'PastPointOfNoReturn', message });
}

function release(context: Context, why: string): Decision {
  const owner = context.stage === 'Pending' && askTracks(context, (track) => track.record(context).adoptedFrom);
  const cordoned = cordonedByUs(context).map(({ name }) => name);
  if (typeof owner === 'string') {
    // Keep the other operation's rotation record. This operation has changed nothing yet, and that record may hold the
    // only copy of secrets that nodes use.
    const message = `aborted in Pending: the record and the node configs belong to operation ${owner} and were kept`;
    return act({ kind: 'abandon', uncordon: cordoned, keepsRecord: true }, 'Abandoning', message);
  }
  const { etcdRebooting, etcdDraining } = context.status;
  const names = new Set([...cordoned, etcdRebooting, etcdDraining]);
  const leftovers = context.tracks.flatMap((track) => track.leftovers?.(context) ?? []);
  const uncordon = [...names].filter((name) => name !== undefined).sort();
  return act(
    { kind: 'abandon', uncordon },
    'Abandoning',
    [`aborted in ${context.stage}: ${why}`, ...leftovers].join('; '),
  );
}
