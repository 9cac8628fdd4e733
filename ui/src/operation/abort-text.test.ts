import { expect, it } from 'vitest';
import { abortEffect, credentialsAfter } from './abort-text.ts';

const targets = ['talos', 'talos-token'];

it.each([
  ['Pending', /^No node has changed yet, so the cluster keeps all of its current secrets\.$/],
  ['Accepting', /discarded\. Join secrets are never rolled back: if Ichor has begun/],
  ['AwaitingCredentials', /discarded\. The join secrets keep their new values\.$/],
])('says what an abort in %s does to the join secrets', (stage, text) => {
  expect(abortEffect({ stage, targets, compromised: false })).toMatch(text);
  expect(abortEffect({ stage, targets: ['talos'], compromised: false })).not.toMatch(/join/i);
  expect(abortEffect({ stage, targets, compromised: true })).toMatch(/leaked .* still work\.$/);
});

it('promises no rollback of a repair', () => {
  expect(abortEffect({ stage: 'Accepting', targets: [], compromised: false })).toContain('stay repaired');
});

it('says which credentials work afterwards', () => {
  expect(credentialsAfter({ discarded: [] })).toContain('keep using your current talosconfig and kubeconfig');
  expect(credentialsAfter({ discarded: ['kubernetes'] })).toContain('from before this rotation stayed valid');
});
