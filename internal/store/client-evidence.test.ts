import { expect, it } from 'vitest';
import { CLIENT_EVIDENCE_FIELDS } from './client-evidence.ts';

it.each([
  [['The logs do not cover the whole rotation. The oldest entry of cp1 is from 12:05.'], true],
  [['A client that made no request is not listed.'], undefined],
])('tells from the limits %j that release 0.5.0 stored whether the logs were partial', (limits, isPartial) => {
  expect(CLIENT_EVIDENCE_FIELDS.oldCredentialUse.parse({ total: 0, clients: [], limits })?.isPartial).toBe(isPartial);
});
