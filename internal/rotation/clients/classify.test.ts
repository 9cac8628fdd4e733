import { describe, expect, it } from 'vitest';
import { ISSUED_ANNOTATION } from '../../../api/v1alpha1/clients.ts';
import { ago, anOperation } from '../../../test/builders/rotation.ts';
import { stateOf, type Timeline, timelineOf } from './classify.ts';
import { clientsOf } from './clients.ts';
import { isWaived, nameOf, talosMark, type Use } from './model.ts';

const ALL: Timeline = {
  targets: ['talos', 'kubernetes', 'service-account', 'bootstrap-token'],
  ...{ startedAt: 100, issuingAt: 200, signingAt: 300 },
  issued: new Set(['X509SHA256=new', 'ichor:ca:new']),
};

function aUse(use: Partial<Use> & { at?: number } = {}): Use {
  const { at = 150, ...rest } = use;
  return {
    ...{ api: 'kubernetes', user: 'admin', credential: 'certificate', credentialId: 'X509SHA256=old' },
    ...{ agent: 'kubectl/v1.36.3', address: '192.0.2.7', isOwn: false, firstSeen: at, lastSeen: at, requests: 1 },
    ...rest,
  };
}

const CREDENTIALS = new Map([
  ['JTI=early', { firstSeen: 50, issuedAt: 50 }],
  ['JTI=between', { firstSeen: 250, issuedAt: 250 }],
  ['JTI=late', { firstSeen: 350, issuedAt: 350 }],
]);

describe('stateOf, which tells old client credentials from new ones,', () => {
  it.each<[string, Parameters<typeof aUse>[0], string | undefined]>([
    ['a certificate seen before Issuing', { lastSeen: 400 }, 'old'],
    ['a certificate that Ichor issued', { credentialId: 'X509SHA256=new' }, 'switched'],
    ['a certificate first seen in Issuing', { at: 200 }, 'unknown'],
    ['a user without an ID, before the start', { credential: 'unknown', credentialId: '', at: 99 }, 'old'],
    ['a user without an ID, after the start', { credential: 'unknown', credentialId: '' }, 'unknown'],
    ['a token issued before Issuing', { credential: 'token', credentialId: 'JTI=early', at: 400 }, 'old'],
    ['a token issued while the signer changed', { credential: 'token', credentialId: 'JTI=between' }, 'unknown'],
    ['a token issued after the signer changed', { credential: 'token', credentialId: 'JTI=late', at: 400 }, 'switched'],
    ['a token of unknown age', { credential: 'token', credentialId: 'JTI=other', at: 400 }, 'unknown'],
    ['a token Secret, after Issuing', { credential: 'token', credentialId: '', lastSeen: 400 }, 'unknown'],
    ['the old bootstrap token', { credential: 'bootstrap-token', credentialId: '', firstSeen: 50 }, 'old'],
    ['an OIDC user', { credential: 'external', credentialId: '' }, 'needs-ca'],
    ['a pod', { credential: 'pod-token' }, undefined],
    ['a component', { isOwn: true }, undefined],
    ['a Talos certificate with the new mark', { api: 'talos', credentialId: 'ichor:ca:new' }, 'switched'],
    ['a Talos certificate without a mark', { api: 'talos', credentialId: '' }, 'old'],
    ['a Talos certificate without a mark, after Issuing', { api: 'talos', credentialId: '', lastSeen: 400 }, 'unknown'],
    ['a call to Talos before 1.14', { api: 'talos', credentialId: '', user: '(unknown)' }, 'unknown'],
  ])('returns the expected state for %s', (_, use, state) => {
    expect(stateOf(aUse(use), CREDENTIALS, ALL)).toBe(state);
  });

  it.each([
    [['kubernetes'], ['old', 'needs-ca', undefined]],
    [['service-account'], [undefined, 'old', undefined]],
    [
      ['talos', 'etcd'],
      [undefined, undefined, 'old'],
    ],
  ])('classifies only the clients affected by the targets %j', (targets, states) => {
    const uses = [aUse(), aUse({ credential: 'token' }), aUse({ api: 'talos' })];
    expect(uses.map((use) => stateOf(use, CREDENTIALS, { ...ALL, targets }))).toEqual(states);
  });
});

it('timelineOf reads from an operation when Issuing began and which credentials Ichor issued', () => {
  const operation = anOperation({ stage: 'Issuing', annotations: { [ISSUED_ANNOTATION]: 'aa,bb' } });
  const mark = talosMark(operation.status.caRotation.certificates[0]?.new ?? '');

  expect(timelineOf(operation)).toMatchObject({
    issuingAt: Date.parse(ago(3600)),
    issued: new Set(['X509SHA256=aa', 'X509SHA256=bb', mark]),
  });
  expect(timelineOf(anOperation()).issuingAt).toBeUndefined();
});

it('clientsOf groups the requests of one user, program and address as one client, even if credential and version change', () => {
  const uses = [aUse({ credentialId: 'X509SHA256=new', agent: 'kubectl/v1.37.0', at: 170 }), aUse()];

  expect(clientsOf({ uses, credentials: new Map(), overflow: undefined, coverage: [] }, ALL)).toMatchObject([
    { name: 'admin/kubectl@192.0.2.7', state: 'switched', firstSeen: 150, lastOldUse: 150, requests: 2 },
  ]);
});

it('a waiver, which skips the wait for a client, matches the client name with or without its address', () => {
  const name = nameOf({ user: 'Doe, Jo@example.com', agent: 'k9s (linux)', address: '::1' });

  expect(name).toBe('Doe__Jo@example.com/k9s@::1');
  expect([name, 'Doe__Jo@example.com/k9s', 'Doe__Jo'].map((waiver) => isWaived(name, [waiver]))).toEqual([
    true,
    true,
    false,
  ]);
});
