import { createPublicKey, hash } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import {
  asWritten,
  bundleFromParts,
  createKeyRotationRecord,
  parseKeyRotationRecord,
  secretsFingerprint,
  writeKeyRotationRecord,
} from '../../../pkg/bundle/index.ts';
import { parseServiceAccountKey } from '../../../pkg/pki/index.ts';
import { ODD_CAS } from '../../../test/builders/odd-cas.ts';
import { aNewBundle } from '../../../test/builders/own-bundle.ts';
import { leakedAmong } from '../../rotation/leaks.ts';
import { documentsIn } from '../../store/documents.ts';
import { digestsOf } from '../../store/kubernetes/key-copies.ts';
import { addLeaks } from '../../store/leaked-secrets.ts';
import { readSourceBundle, saveSourceBundle } from '../../store/source-bundle.ts';
import { knownLeaks } from './exposure.ts';
import { secretsInBundle } from './held.ts';

describe('what a release before 0.13.0 stored about a service-account key with a compressed point', async () => {
  const { key } = ODD_CAS['a compressed point in the key only'];
  const former = hash('sha256', createPublicKey(key).export({ type: 'spki', format: 'der' }));
  const plain = await aNewBundle();
  const { bundle } = bundleFromParts({ ...plain, serviceAccount: parseServiceAccountKey(key) }, { path: 'bundle' });
  const { fingerprint } = bundle.serviceAccount;
  const earlier = asWritten(bundle);

  it('has another fingerprint', () => {
    expect(earlier.serviceAccount.fingerprint).toBe(former);
    expect(fingerprint).not.toBe(former);
  });

  it.each([former, fingerprint])('still lists its leak, under the fingerprint that nodes report', async (stored) => {
    const entry = {
      target: 'service-account',
      fingerprint: stored,
      operation: 'a',
      listedAt: '2026-01-01T00:00:00.000Z',
    };
    const store = { ...documentsIn(new Map()), readState: async () => ({ bundle }) };
    await addLeaks(store, [entry]);

    expect(leakedAmong([entry], secretsInBundle(bundle))).toEqual([entry]);
    expect(leakedAmong([entry], secretsInBundle(plain))).toEqual([]);
    expect(await knownLeaks(store, {}, [])).toEqual([{ ...entry, fingerprint }]);
  });

  it('still opens as the record of a rotation from that key, or to it', () => {
    const from = createKeyRotationRecord(earlier, { 'service-account': plain.serviceAccount });
    const to = createKeyRotationRecord(plain, { 'service-account': earlier.serviceAccount });

    expect(parseKeyRotationRecord(writeKeyRotationRecord(from), 'record', bundle)).toEqual(from);
    expect(parseKeyRotationRecord(writeKeyRotationRecord(to), 'record', plain).targets).toEqual({
      'service-account': bundle.serviceAccount,
    });
  });

  it('still names the copy of a source bundle, and a bundle that the controller has replaced', async () => {
    const store = documentsIn(new Map());
    await saveSourceBundle(store, earlier);

    expect(await readSourceBundle(store, secretsFingerprint(earlier))).toEqual(bundle);
    expect(digestsOf(bundle)).toEqual(expect.arrayContaining(digestsOf(earlier)));
  });
});
