import { expect, it } from 'vitest';
import { historyOf } from '../../../test/builders/history.ts';
import { verdictOf } from './compare.ts';

/**
 * The store has the value `s`. Each letter of `planes` is a control plane's value. `-` is a control plane that is off.
 */
function verdict({ own = '', copy = '', planes, isRevoked = false, isRotating = false }) {
  const read = [...planes.replaceAll('-', '')];
  const differences = read.filter((letter) => letter !== 's');
  // Entries in the cluster's copy of the history are later than the store's, as a forger would date them.
  const published = historyOf(`${own} ${copy}`).slice(historyOf(own).length);
  return verdictOf(
    { own: historyOf(own), published },
    {
      ...{ target: 'talos', stored: 's', isRevoked, isRotating, differences },
      ...{ controlPlanes: planes.length, matching: read.length - differences.length },
    },
  );
}

it.each([
  ['every control plane matches', { planes: 'sss' }, 'current'],
  ['a minority has an unknown value', { planes: 'ssx' }, 'current'],
  ['all went back to a value that the store replaced', { own: 'a>s', planes: 'aaa' }, 'current'],
  ["the cluster's copy contradicts the store's", { own: 'a>s', copy: 's>a', planes: 'aaa' }, 'current'],
  ["the cluster's copy says that both sides are old", { own: 'a>s', copy: 's>n', planes: 'aaa' }, 'current'],
  ['a list of leaks contradicts the history', { own: 'a>s', isRevoked: true, planes: 'aaa' }, 'current'],
  [
    'the store is in the middle of its own rotation',
    { own: 's>n:replaced', planes: 'sss', isRotating: true },
    'current',
  ],
  ['none answers', { own: 'a>s', planes: '---' }, 'current'],

  ['git set the bundle back, and left the history', { own: 's>n', planes: 'nnn' }, 'outdated'],
  ['git set the bundle back, and none answers', { own: 's>n', planes: '---' }, 'outdated'],
  ['the bundle and a majority were set back', { own: 's>n', planes: 'ssn' }, 'outdated'],
  ['the bundle was set back, and the nodes further', { own: 'a>s s>n', planes: 'aaa' }, 'outdated'],
  ['the cluster records a rotation that the store missed', { copy: 's>n', planes: 'nnn' }, 'outdated'],
  ['that rotation has only begun', { copy: 's>n:begun', planes: 'nns' }, 'outdated'],
  ['another copy finished what this one aborted', { own: 's>n:abandoned', copy: 's>n', planes: 'nnn' }, 'outdated'],
  ["the store's value is revoked", { isRevoked: true, planes: 'xxx' }, 'outdated'],

  ['nothing is recorded', { planes: 'xxx' }, 'unordered'],
  ['the nodes use a value that the store abandoned', { own: 's>n:abandoned', planes: 'nnn' }, 'unordered'],
  ['only a part of the majority is provably behind', { own: 'a>s', planes: 'sax' }, 'unordered'],
  ["only the cluster's copy says that the nodes are behind", { copy: 'a>s', planes: 'aaa' }, 'unordered'],
  ["the cluster's copy says that a minority is ahead", { copy: 's>n', planes: 'ssn' }, 'unordered'],

  ['the bundle and all nodes were set back', { own: 's>n', planes: 'sss' }, 'revived'],
  ['an import took a replaced value', { copy: 's>n', planes: 'sss' }, 'revived'],
])("verdictOf decides whether the store's secret is current when %s", (_situation, given, expected) => {
  expect(verdict(given)).toBe(expected);
});

it("the store's secret counts as current if one node has a value that the store replaced, despite unrelated history in the cluster", () => {
  expect(verdict({ own: 'a>s', copy: 'x>y', planes: 'ssa' })).toBe('current');
});
