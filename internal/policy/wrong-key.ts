import { blocked, type PolicyObservation, type Tracked, type Verdict } from './model.ts';
import { sideOf } from './pair.ts';

/** Why a cluster with no rotation due does not have the key that it should. The next key rotation corrects that. */
export function wrongKey(observation: PolicyObservation, tracked: Tracked): Verdict | undefined {
  const { replacedBy, revision, checkValue } = tracked.status;
  if (replacedBy !== undefined && observation.policy.spec.etcdEncryption?.keySecretRef !== undefined) {
    return blocked('KeyReplaced', `operation ${replacedBy} replaced the key from spec.etcdEncryption.keySecretRef`);
  }
  const side = sideOf(observation, tracked);
  if (side?.status.replacesLeakedKey) {
    const why = observation.policy.spec.suspend
      ? 'the policy is suspended'
      : 'waiting for the Active to issue a revision';
    return blocked('KeyLeaked', `its encryption key has leaked; ${why}`);
  }
  // Check whether the pair's other cluster has a different key under the same revision number. That happens if both
  // were Active while they could not see each other.
  const other = side?.peers.find(
    (peer) => peer.phase === 'Active' && peer.revision === revision && peer.checkValue !== checkValue,
  );
  if (other === undefined || checkValue === undefined) return undefined;
  return blocked(
    'KeyCheckMismatch',
    `revision ${revision} has the key check value ${checkValue} here and ${other.checkValue} on ${other.member}`,
  );
}
