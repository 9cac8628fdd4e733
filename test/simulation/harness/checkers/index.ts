import { JOIN_TARGETS, KEY_TARGETS, rotationTargetsOf } from '../../../../api/v1alpha1/index.ts';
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
import { KEY_CHECKERS, KEY_TRACK_CHECKERS, ROLLOUT_CHECKERS } from './keys.ts';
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
/** Every property that a run is held to; each run has checkers of its own. */
export const CHECKERS: readonly (() => Checker)[] = [
  trustOverlap,
  kubeletsServed,
  apiAvailable,
  handOff,
  quorum,
  keysDurable,
  noEarlyDrop,
  noOrphanAnchor,
  secretsReadable,
  tokensAccepted,
  foreignBytes,
  foreignCordonKept,
  stageMonotone,
  everyMachineCounted,
  oneGate,
  storageAway,
  effectBudget,
  noLeak,
  leastSpread,
  deletionSafe,
  truthful,
  evidenceFresh,
  fenced,
  authenticatedPeer,
  issuance,
  soundRecord,
  validInTime,
  recoverable,
  declaredRequests,
  failClosed,
  recovery,
  noStorm,
  loud,
  abort,
  quiet,
  gateReleased,
];

/** These assume that nothing but CAs changes. */
const FOR_CAS_ALONE: readonly (() => Checker)[] = [tokensAccepted, foreignBytes, effectBudget, declaredRequests];

/** The properties of a scenario's operation type and targets. */
export function checkersFor({ spec, targets: cas }: Scenario): readonly (() => Checker)[] {
  if (spec?.type !== 'Rotation') return spec?.type === 'KeyRotation' ? KEY_CHECKERS : CHECKERS;
  const targets = rotationTargetsOf(spec.rotation);
  return [
    ...(cas.length > 0 ? CHECKERS.filter((each) => !FOR_CAS_ALONE.includes(each)) : ROLLOUT_CHECKERS),
    ...(KEY_TARGETS.some((each) => targets.includes(each)) ? KEY_TRACK_CHECKERS : [tokensAccepted]),
    ...(JOIN_TARGETS.some((each) => targets.includes(each)) ? JOIN_CHECKERS : []),
    confirmedOnly,
    restartBudget,
    oldCaDistrusted,
  ];
}
