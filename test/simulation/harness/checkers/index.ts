import { type OperationSpec, type TrackName, tracksOf } from '../../../../api/v1alpha1/index.ts';
import type { Checker, Scenario } from '../run.ts';
import { abort } from './abort.ts';
import { apiAvailable } from './api-available.ts';
import { authenticatedPeer } from './authenticated-peer.ts';
import { confirmedOnly } from './confirmed-only.ts';
import { declaredRequests } from './declared-requests.ts';
import { deletionSafe } from './deletion-safe.ts';
import { effectBudget } from './effect-budget.ts';
import { everyMachineCounted } from './every-machine-counted.ts';
import { evidenceFresh } from './evidence-fresh.ts';
import { failClosed } from './fail-closed.ts';
import { fenced } from './fenced.ts';
import { foreignBytes } from './foreign-bytes.ts';
import { foreignCordonKept } from './foreign-cordon-kept.ts';
import { gateReleased } from './gate-released.ts';
import { handOff } from './hand-off.ts';
import { issuance } from './issuance.ts';
import { JOIN_CHECKERS } from './join.ts';
import { KEY_TRACK_CHECKERS, oneRestart } from './keys.ts';
import { keysDurable } from './keys-durable.ts';
import { kubeletsServed } from './kubelets-served.ts';
import { leastSpread } from './least-spread.ts';
import { loud } from './loud.ts';
import { noEarlyDrop } from './no-early-drop.ts';
import { noLeak } from './no-leak.ts';
import { noOrphanAnchor } from './no-orphan-anchor.ts';
import { noStorm } from './no-storm.ts';
import { oneGate } from './one-gate.ts';
import { quiet } from './quiet.ts';
import { quorum } from './quorum.ts';
import { recoverable } from './recoverable.ts';
import { recovery } from './recovery.ts';
import { secretsReadable } from './secrets-readable.ts';
import { soundRecord } from './sound-record.ts';
import { stageMonotone } from './stage-monotone.ts';
import { storageAway } from './storage-away.ts';
import { tokensAccepted } from './tokens-accepted.ts';
import { trustOverlap } from './trust-overlap.ts';
import { truthful } from './truthful.ts';
import { validInTime } from './valid-in-time.ts';
import { oldCaDistrusted, restartBudget } from './workloads.ts';

type Checkers = readonly (() => Checker)[];

/** The invariants of every operation. Those about CAs also show that other tracks leave the CAs alone. */
const COMMON: Checkers = [
  trustOverlap,
  kubeletsServed,
  apiAvailable,
  oneRestart,
  quorum,
  noOrphanAnchor,
  secretsReadable,
  foreignCordonKept,
  stageMonotone,
  oneGate,
  storageAway,
  noLeak,
  leastSpread,
  confirmedOnly,
  deletionSafe,
  truthful,
  evidenceFresh,
  fenced,
  authenticatedPeer,
  issuance,
  validInTime,
  recoverable,
  failClosed,
  recovery,
  restartBudget,
  noStorm,
  loud,
  abort,
  quiet,
  gateReleased,
];

const OF_TRACK: Readonly<Record<TrackName, Checkers>> = {
  ca: [handOff, keysDurable, noEarlyDrop, everyMachineCounted, soundRecord, oldCaDistrusted],
  keys: KEY_TRACK_CHECKERS,
  join: JOIN_CHECKERS,
  repair: [],
};

/** These know only which bytes, effects and requests the CA track needs. */
const OF_CAS_ALONE: Checkers = [foreignBytes, effectBudget, declaredRequests];

function checkersOf(tracks: readonly TrackName[]): Checkers {
  return [
    ...COMMON,
    ...tracks.flatMap((track) => OF_TRACK[track]),
    ...(tracks.includes('keys') ? [] : [tokensAccepted]),
    ...(tracks.join() === 'ca' ? OF_CAS_ALONE : []),
  ];
}

/** The invariants of a rotation of CAs. */
export const CHECKERS: Checkers = checkersOf(['ca']);

/** The invariants of a rotation of keys. */
export const KEY_CHECKERS: Checkers = checkersOf(['keys']);

/** The invariants of the tracks that a scenario runs. */
export function checkersFor({ spec }: Scenario): Checkers {
  return checkersOf(tracksOf({ type: 'CARotation', ...spec } as OperationSpec));
}
