import { expect, it } from 'vitest';
import { TARGETS } from '../../../api/v1alpha1/index.ts';
import { headlineOf, verdictOf } from './headline.ts';

const ALL = Object.fromEntries(TARGETS.map((target) => [target, 'refused']));

it.each([
  ['All nine secrets were replaced', { ...ALL, 'cluster-identity': 'indirect' }],
  ['The Talos and Kubernetes CAs were replaced', { talos: 'refused', kubernetes: 'not verified' }],
  ['The etcd CA and the bootstrap token were replaced', { etcd: 'refused', 'bootstrap-token': 'refused' }],
  ['The service-account key was replaced', { 'service-account': 'refused', 'etcd-encryption': 'rewritten' }],
  ['The encrypted objects were rewritten', { 'etcd-encryption': 'rewritten' }],
  ['No secret was replaced', {}],
])('says "%s"', (headline, results) => {
  expect(headlineOf(TARGETS.map((target) => ({ target, result: results[target] ?? 'not rotated' })))).toBe(headline);
});

it.each([
  ['refused', 0, 'success', 'The Talos CA was replaced, and every old value is refused.'],
  ['refused', 2, 'warning', 'The Talos CA was replaced, but see 2 notes under "Not verified".'],
  ['not verified', 0, 'warning', 'The Talos CA was replaced, but not every old value could be tested everywhere.'],
  ['accepted', 1, 'danger', 'The Talos CA was replaced, but a node still accepts an old value.'],
  ['not rotated', 0, 'success', 'No secret was replaced.'],
] as const)('sums up a secret that is %s, with %i gaps', (result, gaps, tone, text) => {
  expect(verdictOf([{ target: 'talos', result }], gaps)).toEqual({ tone, text });
});
