import { expect, it } from 'vitest';
import { roundsOf, type Sample } from './figures.ts';
import { report } from './report.ts';
import { REPLICAS, STATEFUL_SET, TIED } from './workloads.ts';

type Moment = [seconds: number, cordoned: string, boots: string, ready?: Record<string, number>];

function samplesOf(moments: Moment[]): Sample[] {
  return moments.map(([seconds, cordoned, [cp1, cp2], counts]) => {
    const ready = Object.entries({ ...REPLICAS, ...counts }).map(([app, count]) => [app, Array(count).fill('cp1')]);
    const state = { ready: Object.fromEntries(ready), cordoned: cordoned ? [cordoned] : [], boots: { cp1, cp2 } };
    return { at: seconds * 1_000, gapMs: 1_000, state };
  });
}

/** A round of two nodes that begins at `start`, and changes the boot IDs from `a` to `b`. */
function aRound(start: number, [a, b]: string, { tiedFor = 80, fewest = 2 } = {}): Moment[] {
  return [
    [start, 'cp1', a + a],
    [start + 5, 'cp1', a + a, { 'app-1': 0, [STATEFUL_SET]: fewest }],
    [start + 30, 'cp1', b + a],
    [start + 60, '', b + a],
    [start + 70, 'cp2', b + a, { [TIED]: 0, 'app-1': 0 }],
    [start + 92, 'cp2', b + b, { [TIED]: 0 }],
    [start + 130, '', b + b, { [TIED]: 0 }],
    [start + 70 + tiedFor, '', b + b],
  ];
}

const baseline = { samples: samplesOf(aRound(0, 'ab')) };
const rotation = { seconds: 601, estimateSeconds: 400 };

it('a round lasts from its first cordon until the last application is back', () => {
  const rounds = roundsOf(samplesOf([[0, '', 'aa'], ...aRound(10, 'ab'), ...aRound(300, 'bc', { tiedFor: 100 })]));

  expect(rounds.map(({ seconds }) => seconds)).toEqual([150, 170]);
  expect(rounds[0]).toMatchObject({
    drains: [
      { node: 'cp1', seconds: 60, fewestReady: 2 },
      { node: 'cp2', seconds: 60, fewestReady: 3 },
    ],
    outages: { [TIED]: [80], 'app-1': [25, 22], 'app-2': [] },
  });
});

it.each([
  [{ tiedFor: 110 }, true],
  [{ tiedFor: 111 }, false],
  [{ fewest: 1 }, false],
])('the musts judge the worst round: %o', (second, isMet) => {
  const samples = samplesOf([...aRound(0, 'ab'), ...aRound(300, 'bc', second)]);
  const { text, meetsMusts } = report({ samples, rotation }, baseline);

  expect(meetsMusts).toBe(isMet);
  expect(text).toContain('its estimate: MISSED (601 s against 400 s');
});

it('a rotation that did not finish meets no target', () => {
  expect(report(baseline, baseline).text.match(/not measured/g)).toHaveLength(4);
});
