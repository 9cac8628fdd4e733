import { expect, it } from 'vitest';
import { CLAIM_MS, claimRefusal } from './claim.ts';

const CONTROLLER = 'TalosCluster/ichor/prod@1';

it.each([
  ['directory a', 0, 'directory b', undefined],
  [`${CONTROLLER} a`, 0, `${CONTROLLER} b`, undefined],
  [`${CONTROLLER} a`, 0, 'directory a', 'being rotated from the controller (TalosCluster/ichor/prod)'],
  [`${CONTROLLER} a`, CLAIM_MS, 'directory a', undefined],
  [`${CONTROLLER} a`, CLAIM_MS, 'directory b', 'unfinished rotation'],
  [`${CONTROLLER} a`, 0, 'TalosCluster/ichor/prod@2 a', 'being rotated'],
  ['directory a', CLAIM_MS, `${CONTROLLER} a`, 'unfinished rotation from a cluster directory'],
])('a claim of "%s", %i ms old, asked for by "%s"', (holder, age, claimant, expected) => {
  const [owner = '', rotation = ''] = claimant.split(' ');

  expect(claimRefusal({ holder, renewedAt: 0 }, { owner, rotation }, age)).toEqual(
    expected && expect.stringContaining(expected),
  );
});
