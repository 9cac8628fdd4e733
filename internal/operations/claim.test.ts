import { expect, it } from 'vitest';
import { CLAIM_MS, claimRefusal } from './claim.ts';
import { annotationsOf } from './claim-note.ts';

const CONTROLLER = 'TalosCluster/ichor/prod@1';

const NOTE = annotationsOf({ targets: ['talos'], compromised: false, owners: [], fingerprints: {} });

it.each([
  ['directory a here', 0, 'directory b here', undefined],
  ['directory a here', 0, 'directory b there', 'being rotated from another cluster directory'],
  ['directory a here', 0, 'directory a there', 'being rotated from another cluster directory'],
  ['directory a here', CLAIM_MS, 'directory a there', undefined],
  ['directory a here', CLAIM_MS, 'directory b there', 'unfinished rotation from another cluster directory'],
  ['directory a here', CLAIM_MS, 'directory b there a', undefined],
  ['directory a', 0, 'directory a there', undefined],
  [`${CONTROLLER} a`, 0, `${CONTROLLER} b`, undefined],
  [`${CONTROLLER} a`, 0, 'directory a', 'being rotated from the controller (TalosCluster/ichor/prod)'],
  [`${CONTROLLER} a`, CLAIM_MS, 'directory a', undefined],
  [`${CONTROLLER} a`, CLAIM_MS, 'directory b', 'unfinished rotation'],
  [`${CONTROLLER} a`, CLAIM_MS, 'directory b there a', undefined],
  [`${CONTROLLER} a`, 0, 'TalosCluster/ichor/prod@2 a', 'being rotated'],
  ['directory a', CLAIM_MS, `${CONTROLLER} a`, 'unfinished rotation from a cluster directory'],
])(
  'decides who may take the rotation Lease: holder "%s", last renewed %i ms ago, requested by "%s"',
  (holder, age, claimant, expected) => {
    const [owner = '', rotation = '', copy, ...replaces] = claimant.split(' ');

    expect(claimRefusal({ holder, renewedAt: 0, annotations: NOTE }, { owner, rotation, copy, replaces }, age)).toEqual(
      expected && expect.stringContaining(expected),
    );
  },
);

it('lets any cluster directory take over an expired rotation Lease that has no annotations, as left by a repair', () => {
  const claimant = { owner: 'directory', rotation: 'b', copy: 'there' };

  expect(claimRefusal({ holder: 'directory a', renewedAt: 0 }, claimant, CLAIM_MS)).toBeUndefined();
});

it.each([
  ['has expired', -CLAIM_MS, undefined],
  ['is dated far ahead', 365 * 86_400_000, undefined],
  ['is being renewed', 0, expect.stringContaining('being rotated')],
])(
  'a leak response takes over the rotation Lease unless the holder is still active (the Lease %s)',
  (_what, renewedAt, expected) => {
    const claimant = { owner: 'directory', rotation: 'b', copy: 'here', isAfterLeak: true };

    expect(claimRefusal({ holder: `${CONTROLLER} a`, renewedAt, annotations: NOTE }, claimant, 0)).toEqual(expected);
  },
);

it('takes over a rotation Lease that an etcd restore brought back, if the operation that held the Lease is known to have ended', () => {
  const annotations = annotationsOf({ targets: ['talos'], compromised: false, owners: ['a'], fingerprints: {} });
  const refusal = (ended) =>
    claimRefusal(
      { holder: 'directory a here', renewedAt: 0, annotations },
      { owner: 'directory', rotation: 'b', copy: 'there', ended },
      CLAIM_MS,
    );

  expect(refusal(['c'])).toContain('unfinished rotation');
  expect(refusal(['a', 'c'])).toBeUndefined();
});
