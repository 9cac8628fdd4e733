import { expect, it } from 'vitest';
import { CALLER, callersOf } from '../../../test/builders/calls.ts';
import { anAuditLine, T0 } from '../../../test/builders/logs.ts';
import { oldTokenUseOf, pluginHabitOf } from '../../rotation/keys/old-token-use.ts';
import { parseAuditEvent } from '../clients/audit-event.ts';

const SIGNING_SINCE = 780_000;

/** Each request is `TOKEN@SECOND`. For a stale token, `:SECOND` follows, which is when it was issued. */
function podsOf(requests: string, renewedAt: number) {
  const callers = callersOf(
    requests.split(' ').flatMap((request) => {
      const [credentialId, at, issued] = request.split(/[@:]/);
      return at ? { credentialId, at: Number(at), tokenIssuedBy: issued && Number(issued) * 1_000 } : [];
    }),
  );
  callers.renewedAt.set(CALLER.uid, renewedAt * 1_000);
  return callers.tokenPodsOf({ namespace: 'shop', traits: [CALLER] });
}

it('takes the age of a stale token from its audit annotation', () => {
  const text = 'subject: system:serviceaccount:shop:app, seconds after warning threshold: 93';
  const event = { ...JSON.parse(anAuditLine()), annotations: { 'authentication.k8s.io/stale-token': text } };

  expect(parseAuditEvent(JSON.stringify(event)).tokenIssuedBy).toBe(T0 - 3_699_000);
  expect(parseAuditEvent(anAuditLine()).tokenIssuedBy).toBeUndefined();
});

it.each([
  ['a stale token of the new key', 'y@4500:801', 800, undefined],
  ['the same, if no file was read', 'y@4500:801', Infinity, undefined],
  ['a token that was renewed before the last API server was verified', 'y@710 y@1000', 700, undefined],
  ['a stale token of the old key, first seen after the switch', 'x@4500:500', 800, 4_500_000],
  ['one whose age an API server has cached', 'x@4500:779 x@4509:788', Infinity, 4_509_000],
  ['an old token that is not yet stale', 'x@10 x@1000', 800, 1_000_000],
])('finds the last use of the old key for %s', (_what, requests, renewedAt, lastAt) => {
  expect(oldTokenUseOf(podsOf(requests, renewedAt), SIGNING_SINCE)?.lastAt).toBe(lastAt);
});

it.each([
  ['is silent', '', 800, 801, 'rereads'],
  ['is silent, and its file is not renewed', '', Infinity, 9_000, 'may-reread'],
  ['called long before the renewal', 'x@10', 800, 801, 'rereads'],
  ['called just before it', 'x@770', 800, 949, 'may-reread'],
  ['has not used that token since', 'x@770 x@850', 800, 950, 'rereads'],
  ['still uses it', 'x@770 x@900', 800, 950, undefined],
  ['still uses it in one of two clients', 'x@770 y@810 x@940', 800, 950, undefined],
  ['gave it up late', 'x@770 x@1300 y@1330', 800, 1_400, 'rereads'],
  ['used a stale token before the switch', 'x@10:-9000', 800, 950, undefined],
])('the habit of a CSI node plugin that %s', (_what, requests, renewedAt, loggedUntil, habit) => {
  expect(pluginHabitOf(podsOf(requests, renewedAt), SIGNING_SINCE, loggedUntil * 1_000)).toBe(habit);
});
