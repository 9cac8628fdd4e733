import { describe, expect, it } from 'vitest';
import { JOIN_TARGETS, TARGETS } from '../../api/v1alpha1/index.ts';
import { leakedTargets, mergeLeaks, revivedBy } from './leaks.ts';

const entry = (fingerprint, more = {}) => ({ target: 'etcd-encryption', fingerprint, operation: 'leak', ...more });
const writes = (fingerprint) => ({ target: 'etcd-encryption', fingerprint });
const reads = (fingerprint) => ({ ...writes(fingerprint), isReadOnly: true });

describe('what leaked', () => {
  it.each([
    [['bootstrap-token'], JOIN_TARGETS],
    [JOIN_TARGETS, JOIN_TARGETS],
    [['etcd-encryption'], TARGETS],
    [['talos', 'talos-token'], TARGETS],
  ])('when %j are replaced', (replaced, leaked) => {
    expect(leakedTargets(replaced)).toEqual(leaked);
  });
});

it('keeps the first entry of a secret, and never undoes a revocation', () => {
  const known = [entry('a', { revoked: true }), entry('b')];
  const added = [entry('a'), entry('b', { operation: 'later', revoked: true }), entry('c')];

  expect(mergeLeaks(known, added)).toEqual([entry('a', { revoked: true }), entry('b', { revoked: true }), entry('c')]);
});

describe('a config change', () => {
  const leaked = [entry('old', { revoked: true }), entry('in-use')];

  it.each([
    ['adds a revoked write key', [writes('new')], [writes('old')], true, ['old']],
    ['adds a revoked read key', [writes('new')], [writes('new'), reads('old')], false, ['old']],
    ['adds it in a restore', [writes('new')], [writes('new'), reads('old')], true, []],
    ['promotes a revoked key', [writes('new'), reads('old')], [writes('old'), reads('new')], true, ['old']],
    ['demotes it', [writes('old'), reads('new')], [writes('new'), reads('old')], false, []],
    ['keeps it', [writes('old')], [writes('old'), reads('new')], false, []],
    ['adds a key that the cluster still depends on', [writes('older')], [writes('in-use')], false, []],
    ['uses a revoked key under another target', [], [{ target: 'talos', fingerprint: 'old' }], true, ['old']],
  ])('that %s', (_what, before, after, mayRead, revived) => {
    expect(revivedBy(leaked, { before, after }, mayRead).map(({ fingerprint }) => fingerprint)).toEqual(revived);
  });
});
