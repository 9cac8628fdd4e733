import { adviceSafe } from './advice.ts';
import { authenticatedPeer } from './authenticated-peer.ts';
import { confirmedOnly } from './confirmed-only.ts';
import { oldConnectionsEnd } from './connections.ts';
import { disruptionSafe } from './disruption.ts';
import { keysStored, neededKeysStay } from './keys-kept.ts';
import { oldSecretsStayOut, tokenRevoked } from './leaked-stay-out.ts';
import { leastSpread } from './least-spread.ts';
import { noLeak } from './no-leak.ts';
import type { Check } from './scene.ts';
import { endsClean, successTrue } from './success.ts';

/** The checks that apply to every run, whatever its faults. They cannot see the scenario. */
export const OUTCOME_CHECKS: readonly (() => Check)[] = [
  keysStored,
  neededKeysStay,
  noLeak,
  leastSpread,
  confirmedOnly,
  authenticatedPeer,
  oldSecretsStayOut,
  tokenRevoked,
  successTrue,
  oldConnectionsEnd,
  disruptionSafe,
  adviceSafe,
  endsClean,
];
