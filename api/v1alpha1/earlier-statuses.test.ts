import { expect, it } from 'vitest';
import { intentOf, subjectOf } from './earlier-statuses.ts';

it.each([
  ['waiting for operation rotate-1. Ichor aborts it first.', { admittedBehind: 'rotate-1' }],
  ['waiting for operation rotate-1 to finish. If the secrets have leaked again', {}],
  ['w1 (192.0.2.31): timeout: tried through cp1', { node: 'w1', error: 'timeout: tried through cp1' }],
  ['cp1: its kube-apiserver is not running', { node: 'cp1', component: 'kube-apiserver' }],
])('reads the subject from "%s" only if the status has none', (message, subject) => {
  expect(subjectOf({ message }, ['cp1', 'w1'])).toEqual(subject);
  expect(subjectOf({ message, subject: {} }, ['cp1', 'w1'])).toEqual({});
});

it.each([
  ['operation abort rotate-1', undefined, { kind: 'abort', operation: 'rotate-1' }],
  ['operation resume --exclude-node w1,w2', 'spec.excludeNodes', { kind: 'exclude', excludeNodes: ['w1', 'w2'] }],
  ['config apply --approve-node w1', undefined, { kind: 'repair', approveNodes: ['w1'], trustRetiredCa: false }],
  ['cluster rotate', undefined, undefined],
])('reads the intent from "%s" only if the remedy has none', (line, field, intent) => {
  const remedy = { action: 'run', description: '', args: line.split(' '), field };

  expect(intentOf(remedy)).toEqual(intent);
  expect(intentOf({ ...remedy, intent: { kind: 'rejoin' } })).toEqual({ kind: 'rejoin' });
});
