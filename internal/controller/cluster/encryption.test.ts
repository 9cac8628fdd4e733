import { expect, it } from 'vitest';
import type { KeyChange } from '../../../api/v1alpha1/resources/index.ts';
import { cipherFingerprint, IDENTITY } from '../../../pkg/machineconfig/index.ts';
import { parseEncryptionKey } from '../../../pkg/pki/index.ts';
import { anObservation } from '../../../test/builders/rotation.ts';
import { evidenceOf } from '../../engine/report/evidence.ts';
import { documentsIn } from '../../store/documents.ts';
import { writeEvidence } from '../../store/evidence.ts';
import { encryptionState } from './encryption.ts';
import { mergeKeyChanges, trackKeyChanges } from './key-history.ts';

const aKey = (letter: string) => parseEncryptionKey('secretbox', letter, btoa(letter.repeat(32)), 'test');
const [a, b] = [aKey('a'), aKey('b')];
const layout = (...keys: (typeof a)[]) => [{ resources: ['secrets'], ciphers: [...keys, IDENTITY] }];
const to = { provider: 'secretbox', name: 'b', fingerprint: cipherFingerprint(b) };
const started: KeyChange = { operation: 'rotate', to, state: 'Migrating', startedAt: '2026-01-01T00:00:00.000Z' };
const completed: KeyChange = { ...started, state: 'Completed', endedAt: '2026-01-02T00:00:00.000Z' };

it.each([
  ['SingleKey', 'True', 'a', { layouts: [layout(a), layout(a)] }],
  ['ReEncrypted', 'True', 'b', { layouts: [layout(b, a)], history: [completed] }],
  ['NotVerified', 'Unknown', 'a', { layouts: [layout(a, b)], history: [completed] }],
  ['ConfigurationDrift', 'False', undefined, { layouts: [layout(a, b), layout(b, a)] }],
  ['ConfigurationDrift', 'False', 'b', { layouts: [layout(b)], history: [completed], drift: ['cp1: another key'] }],
  ['RotationInterrupted', 'False', 'a', { layouts: [layout(a)], isInterrupted: true }],
  ['NotEncrypted', 'False', undefined, { layouts: [layout()] }],
  ['Unreachable', 'Unknown', 'a', { layouts: [layout(a), undefined] }],
  ['Unreachable', 'Unknown', undefined, { layouts: [] }],
])(
  "a cluster's keys set the EtcdDataEncryptionUpToDate condition (reason %s, status %s) and the active key (%s)",
  (reason, status, name, facts) => {
    const state = encryptionState({ running: undefined, history: [], isInterrupted: false, drift: [], ...facts });
    expect([state.upToDate.reason, state.upToDate.status, state.activeKey?.name]).toEqual([reason, status, name]);
  },
);

it('the encryption key history keeps only the completed entry if one key change is reported as both started and completed', () => {
  expect(mergeKeyChanges([started, completed, started])).toEqual([completed]);
});

it('marks an encryption key change as Interrupted if its operation was deleted and the store has no record of completion', async () => {
  const store = documentsIn(new Map());
  expect(await trackKeyChanges(store, [started], [], 0)).toMatchObject([{ state: 'Interrupted' }]);
  await writeEvidence(store, {
    ...evidenceOf(anObservation()),
    operation: 'rotate',
    completedAt: `${completed.endedAt}`,
  });
  expect(await trackKeyChanges(store, [started], [], 0)).toEqual([completed]);
});
