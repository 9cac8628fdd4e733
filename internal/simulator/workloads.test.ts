import { expect, it } from 'vitest';
import { budgetAllows } from './workloads.ts';

it.each([
  { healthy: 2, wanted: 1, isReady: true, allows: true },
  { healthy: 1, wanted: 1, isReady: true, allows: false },
  { healthy: 1, wanted: 1, isReady: false, allows: true },
  { healthy: 1, wanted: 2, isReady: false, allows: false },
  { healthy: 1, wanted: 0, isReady: false, allows: true },
  { healthy: 0, wanted: 0, isReady: false, allows: false },
])('a budget with $healthy of $wanted pods, and a pod that is ready: $isReady, allows: $allows', (row) => {
  expect(budgetAllows(row, row.isReady)).toBe(row.allows);
});
