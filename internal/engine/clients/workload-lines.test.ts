import { expect, it } from 'vitest';
import { anAuditLine, T0 } from '../../../test/builders/logs.ts';
import { createWorkloadFilter } from './workload-lines.ts';

it.each([
  ['another request in the same second', anAuditLine({ time: T0 + 500 }), false],
  ['the first request of the next second', anAuditLine({ time: T0 + 1_000 }), true],
  ['a request of a service account', anAuditLine({ user: 'system:serviceaccount:shop:app' }), true],
  ['a watch of anyone', anAuditLine().replace('"list"', '"watch"'), true],
  ['a line with other spacing', anAuditLine().replaceAll('":', '": '), true],
])('decides whether to parse %s', (_what, line, isWanted) => {
  const filter = createWorkloadFilter();

  expect([filter(Buffer.from(anAuditLine())), filter(Buffer.from(line))]).toEqual([true, isWanted]);
});
