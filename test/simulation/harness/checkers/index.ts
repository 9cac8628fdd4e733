import { type OperationSpec, type TrackName, tracksOf } from '../../../../api/v1alpha1/index.ts';
import { withinBudget } from '../budget.ts';
import { OUTCOME_CHECKS } from '../outcomes/index.ts';
import type { Checker, Scenario } from '../run.ts';
import { abort } from './abort.ts';
import { apiAvailable, connectionsPossible, oneRestart } from './availability.ts';
import { loud, recovery } from './deadlines.ts';
import { declaredRequests } from './declared-requests.ts';
import { effectBudget, rebootBudget } from './effect-budget.ts';
import { everyMachineCounted } from './every-machine-counted.ts';
import { evidenceFresh } from './evidence-fresh.ts';
import { fenced } from './fenced.ts';
import { foreignBytes, foreignBytesSent } from './foreign-bytes.ts';
import { foreignCordonKept } from './foreign-cordon-kept.ts';
import { handOff } from './hand-off.ts';
import { issuance } from './issuance.ts';
import { tokensRefusedFirst, trustdFound } from './join.ts';
import { secretsReadable, tokensOverlap, tokensRenewed } from './keys.ts';
import { kubeletsServed } from './kubelets-served.ts';
import { noEarlyDrop } from './no-early-drop.ts';
import { noStorm } from './no-storm.ts';
import { oneGate, rebootPrepared } from './one-gate.ts';
import { quiet } from './quiet.ts';
import { soundRecord } from './sound-record.ts';
import { stageMonotone } from './stage-monotone.ts';
import { storageAway } from './storage-away.ts';
import { tokensAccepted } from './tokens-accepted.ts';
import { trustOverlap } from './trust-overlap.ts';
import { truthful } from './truthful.ts';
import { validInTime } from './valid-in-time.ts';
import { oldCaDistrusted, podsTrustServers, restartBudget, thirdCaKept } from './workloads.ts';

type Checkers = readonly (() => Checker)[];

/** Checks that are not about availability, and so still apply after a run has exceeded its fault budget. */
const ALWAYS: Checkers = [foreignCordonKept, rebootPrepared, fenced, handOff];

const COMMON: Checkers = [
  trustOverlap,
  kubeletsServed,
  apiAvailable,
  oneRestart,
  connectionsPossible,
  secretsReadable,
  stageMonotone,
  oneGate,
  storageAway,
  truthful,
  evidenceFresh,
  issuance,
  validInTime,
  recovery,
  rebootBudget,
  restartBudget,
  noStorm,
  loud,
  abort,
  quiet,
];

const OF_TRACK: Readonly<Record<TrackName, Checkers>> = {
  ca: [noEarlyDrop, everyMachineCounted, soundRecord, oldCaDistrusted, podsTrustServers, thirdCaKept],
  keys: [tokensOverlap, tokensRenewed],
  join: [trustdFound, tokensRefusedFirst],
  repair: [],
};

/** The checks that apply when only CAs are rotated. They do not expect the changes that other secrets need. */
const OF_CAS_ALONE: Checkers = [foreignBytes, effectBudget, declaredRequests];

function checkersOf(tracks: readonly TrackName[]): Checkers {
  const areCasAlone = tracks.join() === 'ca';
  const budgeted = [
    ...COMMON,
    ...tracks.flatMap((track) => OF_TRACK[track]),
    ...(tracks.includes('keys') ? [] : [tokensAccepted]),
    ...(areCasAlone ? OF_CAS_ALONE : []),
  ];
  return [...OUTCOME_CHECKS, ...ALWAYS, ...(areCasAlone ? [foreignBytesSent] : []), ...budgeted.map(withinBudget)];
}

/** The checks of a rotation of CAs. */
export const CHECKERS: Checkers = checkersOf(['ca']);

/** The checks of a rotation of keys. */
export const KEY_CHECKERS: Checkers = checkersOf(['keys']);

/** The checks for the kinds of secret that a scenario rotates: CAs, keys or join secrets. */
export function checkersFor({ spec }: Scenario): Checkers {
  return checkersOf(tracksOf({ type: 'CARotation', ...spec } as OperationSpec));
}
