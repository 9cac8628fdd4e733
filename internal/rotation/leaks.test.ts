import { describe, expect, it } from 'vitest';
import { JOIN_TARGETS, TARGETS } from '../../api/v1alpha1/index.ts';
import { continuedLeak, leakedTargets, mergeLeaks, revivedBy, targetsAfterLeak } from './leaks.ts';

const entry = (fingerprint, more = {}) => ({ target: 'etcd-encryption', fingerprint, operation: 'leak', ...more });
const writes = (fingerprint) => ({ target: 'etcd-encryption', fingerprint });
const reads = (fingerprint) => ({ ...writes(fingerprint), isReadOnly: true });

describe('leakedTargets', () => {
  it.each([
    [['bootstrap-token'], JOIN_TARGETS],
    [JOIN_TARGETS, JOIN_TARGETS],
    [['etcd-encryption'], TARGETS],
    [['talos', 'talos-token'], TARGETS],
  ])('infers which secrets leaked from the targets of a leak response (%j)', (replaced, leaked) => {
    expect(leakedTargets(replaced)).toEqual(leaked);
  });
});

describe('a rotation that is requested after a leak', () => {
  const DAY_MS = 86_400_000;
  const OTHERS = TARGETS.filter((target) => !JOIN_TARGETS.includes(target));
  const stateOf = (listed, replaced, now = 0) => ({
    leaked: listed.map((target) => entry(`old ${target}`, { target, listedAt: new Date(0).toISOString() })),
    bundle: TARGETS.map((target) => ({
      target,
      fingerprint: `${replaced.includes(target) ? 'new' : 'old'} ${target}`,
    })),
    now,
  });

  it.each([
    ['is the first response', stateOf([], []), ['talos'], undefined],
    ['is the next part of the response', stateOf(TARGETS, ['talos']), ['etcd', 'talos-token'], []],
    ['retries an abort', stateOf(TARGETS, ['talos-token']), ['talos', 'talos-token'], ['talos-token']],
    [
      'follows a rotation of the join secrets a day later',
      stateOf(JOIN_TARGETS, JOIN_TARGETS, DAY_MS),
      ['talos'],
      OTHERS,
    ],
    [
      'follows a rotation of the join secrets a month later',
      stateOf(JOIN_TARGETS, JOIN_TARGETS, 30 * DAY_MS),
      ['talos'],
      undefined,
    ],
    ['replaces new join secrets', stateOf(JOIN_TARGETS, JOIN_TARGETS), TARGETS, undefined],
    ['replaces a new CA', stateOf(TARGETS, ['talos']), TARGETS, undefined],
    ['follows a complete response', stateOf(TARGETS, TARGETS), ['talos'], undefined],
  ])('is classified as a continued or a new leak response when it %s', (_what, state, targets, added) => {
    expect(continuedLeak(state, targets)).toEqual(added);
  });

  it.each([
    ['skips secrets that the leak response already replaced', stateOf(JOIN_TARGETS, JOIN_TARGETS), OTHERS, OTHERS],
    ['still targets a leaked secret that the source also has', stateOf(TARGETS, []), OTHERS, TARGETS],
    ['targets every secret again after a new leak', stateOf(TARGETS, TARGETS), JOIN_TARGETS, TARGETS],
  ])('chooses which secrets to take from a supplied bundle: it %s', (_what, state, differing, targets) => {
    expect(targetsAfterLeak(state, TARGETS, differing)).toEqual(targets);
  });
});

it('merging two lists of leaked secrets keeps the first entry for each secret, and never undoes a revocation', () => {
  const known = [entry('a', { revoked: true }), entry('b')];
  const added = [entry('a'), entry('b', { operation: 'later', revoked: true }), entry('c')];

  expect(mergeLeaks(known, added)).toEqual([entry('a', { revoked: true }), entry('b', { revoked: true }), entry('c')]);
});

describe('revivedBy, which guards against reinstalling leaked secrets,', () => {
  const leaked = [entry('old', { revoked: true }), entry('in-use')];

  it.each([
    ['adds a revoked write key', [writes('new')], [writes('old')], true, ['old']],
    ['adds a revoked read key', [writes('new')], [writes('new'), reads('old')], false, ['old']],
    ['adds a revoked read key in a restore', [writes('new')], [writes('new'), reads('old')], true, []],
    ['promotes a revoked key', [writes('new'), reads('old')], [writes('old'), reads('new')], true, ['old']],
    ['demotes a revoked key', [writes('old'), reads('new')], [writes('new'), reads('old')], false, []],
    ['keeps a revoked key', [writes('old')], [writes('old'), reads('new')], false, []],
    ['adds a key that the cluster still depends on', [writes('older')], [writes('in-use')], false, []],
    ['uses a revoked key under another target', [], [{ target: 'talos', fingerprint: 'old' }], true, ['old']],
  ])(
    'lists the revoked secrets that return, if any, when a config change %s',
    (_what, before, after, mayRead, revived) => {
      expect(revivedBy(leaked, { before, after }, mayRead).map(({ fingerprint }) => fingerprint)).toEqual(revived);
    },
  );
});
