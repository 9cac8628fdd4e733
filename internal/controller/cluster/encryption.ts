import { type KeyIdentity, type TalosOperation, targetsOfOperation } from '../../../api/v1alpha1/index.ts';
import type { KeyChange, TalosClusterStatus } from '../../../api/v1alpha1/resources/index.ts';
import { cipherFingerprint, cipherId, type EncryptionLayout } from '../../../pkg/machineconfig/index.ts';
import { ciphersFor, writerFor } from '../../rotation/keys/resources.ts';
import { type Verdict, verdict } from '../conditions.ts';

/** What is known about the encryption of a cluster's Secrets. */
export interface EncryptionFacts {
  /** One entry per control plane, `undefined` if its config could not be read. */
  readonly layouts: readonly (EncryptionLayout | undefined)[];
  readonly running: TalosOperation | undefined;
  /** The encryption key changes, newest first. */
  readonly history: readonly KeyChange[];
  /** Whether a key rotation is unfinished and its operation no longer exists. */
  readonly isInterrupted: boolean;
  /** How the nodes' encryption keys differ from the stored ones. */
  readonly drift: readonly string[];
}

/** The keys for the status of a TalosCluster, and its condition `EtcdDataEncryptionUpToDate`. */
export interface EncryptionState
  extends Pick<NonNullable<TalosClusterStatus['secretEncryption']>, 'activeKey' | 'targetKey'> {
  readonly upToDate: Verdict;
}

export function encryptionState(facts: EncryptionFacts): EncryptionState {
  const { running, history, layouts } = facts;
  const writers = layouts.flatMap((layout) => (layout === undefined ? [] : [writerOf(layout)]));
  const agreed = writers.every((each) => isSameKey(each, writers[0])) ? writers[0] : undefined;
  const shown = agreed?.provider === 'identity' ? undefined : agreed;
  const progress = running?.status.keyRotation;
  if (running && progress?.targetKey && targetsOfOperation(running).includes('etcd-encryption')) {
    const { stage, message } = running.status;
    const upToDate = verdict('False', 'ReEncrypting', `operation ${running.metadata.name} is in ${stage}: ${message}`);
    return { activeKey: progress.activeKey, targetKey: progress.targetKey, upToDate };
  }
  if (facts.isInterrupted) {
    const upToDate = verdict('False', 'RotationInterrupted', 'a key rotation is unfinished, and its operation is gone');
    const last = history[0]?.state === 'Interrupted' ? history[0] : undefined;
    return { activeKey: last?.from ?? shown, targetKey: last?.to, upToDate };
  }
  return { activeKey: shown, upToDate: idleVerdict(facts, writers.length, agreed) };
}

function idleVerdict(
  { layouts, history, drift }: EncryptionFacts,
  read: number,
  key: KeyIdentity | undefined,
): Verdict {
  if (drift.length > 0) return verdict('False', 'ConfigurationDrift', drift.join('; '));
  if (read > 0 && key === undefined)
    return verdict('False', 'ConfigurationDrift', 'the control planes encrypt Secrets with different keys');
  if (key === undefined || read < layouts.length)
    return verdict('Unknown', 'Unreachable', 'not every control plane could be read');
  if (key.provider === 'identity') return verdict('False', 'NotEncrypted', 'Secrets are stored unencrypted');
  const label = `${key.provider} key ${key.name}`;
  const last = history.find(({ state }) => state === 'Completed');
  if (last !== undefined && isSameKey(last.to, key))
    return verdict('True', 'ReEncrypted', `operation ${last.operation} verified that every object uses the ${label}`);
  const keys = layouts.flatMap((layout) => ciphersFor(layout ?? [], 'secrets'));
  if (new Set(keys.filter(({ provider }) => provider !== 'identity').map(cipherId)).size === 1)
    return verdict('True', 'SingleKey', `the ${label} is the only key for Secrets`);
  return verdict('Unknown', 'NotVerified', `new Secrets use the ${label}, but older ones may use another key`);
}

function writerOf(layout: EncryptionLayout): KeyIdentity {
  const cipher = writerFor(layout, 'secrets');
  return { provider: cipher.provider, name: cipher.name, fingerprint: cipherFingerprint(cipher) };
}

export function isSameKey(a: KeyIdentity, b: KeyIdentity | undefined): boolean {
  return a.provider === b?.provider && a.name === b.name && a.fingerprint === b.fingerprint;
}
