import { expect, it } from 'vitest';
import { aBundleDocument } from '../../../test/builders/bundle.ts';
import { secretsInBundle } from '../../engine/leaks/held.ts';
import { leakNote } from './leak-note.ts';

const { bundle } = await aBundleDocument();
const leaks = secretsInBundle(bundle).filter(({ target }) => target === 'etcd');
const rotation = (compromised: boolean) => ({ spec: { type: 'Rotation', rotation: { compromised } } });

it('warns an ordinary rotation of the leaked secrets that the bundle still holds', () => {
  expect(leakNote(rotation(false), bundle, leaks)).toMatchObject([
    { rank: 'risk', text: expect.stringContaining('still in use: etcd.') },
  ]);
});

it('warns neither a leak response, nor of a secret that was replaced', () => {
  expect(leakNote(rotation(true), bundle, leaks)).toEqual([]);
  expect(leakNote(rotation(false), bundle, [{ target: 'etcd', fingerprint: '0'.repeat(64) }])).toEqual([]);
});
