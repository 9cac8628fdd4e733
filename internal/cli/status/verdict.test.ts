import { expect, it } from 'vitest';
import { healthLine } from './verdict.ts';

const HEALTHY = { findings: [], machines: [{ name: 'cp1', node: 'Ready' }], cordoned: [], operation: null };
const pending = { items: [{ outcome: 'Unknown', isPending: true }] };
const idle = {
  findings: [{ kind: 'Unfinished' }],
  operation: { reason: 'AwaitingCredentials' },
  next: { action: 'run' },
};

it.each([
  [idle, 'The cluster is healthy. The rotation waits at the hand-off.'],
  [
    { ...idle, operation: { reason: 'PausedByUser' } },
    'The cluster is healthy, except that an operation is unfinished.',
  ],
  [{ ...idle, next: { action: 'fix' } }, 'The cluster is not healthy.'],
  [{ ...idle, operation: null }, 'The cluster is not healthy.'],
  [{}, 'The cluster is healthy.'],
  [{ findings: [{ kind: 'Drift' }], workloads: pending }, 'The cluster is not healthy.'],
  [{ findings: [{ kind: 'Unreadable' }] }, "The cluster's health is unknown: part of it could not be checked."],
  [{ workloads: pending }, "The cluster's health is not known yet: a verdict is pending."],
  [{ workloads: { items: [{ outcome: 'Unknown' }] } }, 'The cluster is healthy, except that 1 workload may not work.'],
  [{ machines: [{ name: 'w1', node: 'no Node' }] }, 'The cluster is healthy, except that w1 is not Ready.'],
])('ends a status of %j with its verdict', (status, line) => {
  expect(healthLine({ ...HEALTHY, ...status }, false)).toBe(line);
});
