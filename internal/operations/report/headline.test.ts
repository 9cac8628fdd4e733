import { expect, it } from 'vitest';
import { TARGETS } from '../../../api/v1alpha1/index.ts';
import { headlineOf } from './headline.ts';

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
