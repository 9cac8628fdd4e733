import { expect, it } from 'vitest';
import { Uptime } from './uptime.ts';

function uptimeOf(requests: object[]) {
  const uptime = new Uptime();
  for (const request of requests) uptime.add({ user: 'system:apiserver', ...request });
  return uptime.since(0);
}

const leases = (node: string, ...seconds: number[]) => seconds.map((each) => ({ node, time: each * 1_000 }));
const ends = (count: number, more = {}) =>
  Array.from({ length: count }, () => ({ node: 'cp1', time: 0, endedAt: 12_500, isWatch: true, ...more }));

it('finds a stop of one server, and an outage only while all are silent', () => {
  const { stops, outages } = uptimeOf([...leases('cp1', 0, 10, 90, 100), ...leases('cp2', 5, 15, 25, 35, 95)]);

  expect(Object.fromEntries(stops)).toEqual({ cp1: [10_000], cp2: [35_000] });
  expect(outages).toEqual([{ from: 50_000, to: 90_000 }]);
});

it('tells a server that kept answering from one that may have restarted', () => {
  const { continuesAfter } = uptimeOf([...leases('cp1', 10, 11, 12, 13), ...leases('cp2', 10, 11, 13, 14)]);

  expect(['cp1', 'cp2', 'cp3'].map((node) => continuesAfter(node, 10_300))).toEqual([true, false, false]);
});

it.each([
  ['many of its own watches', ends(20), [12_000]],
  ['a few of them', ends(5), []],
  ['the watches of a controller that exits', ends(50, { user: 'system:kube-controller-manager' }), []],
])('judges a quick restart by the end of %s', (_what, requests, stops) => {
  expect(uptimeOf([...leases('cp1', 0, 10, 20), ...requests]).stops.get('cp1')).toEqual(stops);
});
