import { expect, it } from 'vitest';
import { mayPredate } from './owners.ts';
import { runningContainers, stopMarkOf, wasRestartedInPlace } from './stopped-containers.ts';

const CHANGED_AT = Date.parse('2027-01-01T12:00:00Z');
const running = (name, digit, startedAt = '2027-01-01T09:00:00Z') => ({
  name,
  containerID: `containerd://${digit.repeat(64)}`,
  state: { running: { startedAt } },
});

function aPod({ main = running('main', '1'), proxy = running('proxy', '2'), mark = undefined } = {}) {
  const annotations = mark === undefined ? {} : { 'ichor.maesh.dev/stopped-containers': mark };
  return {
    metadata: { name: 'a', uid: 'a', creationTimestamp: '2027-01-01T09:00:00Z', annotations },
    spec: { initContainers: [{ name: 'proxy', restartPolicy: 'Always' }, { name: 'setup' }] },
    status: { containerStatuses: [main], initContainerStatuses: [proxy, running('setup', '3')] },
  };
}

const markOf = (change, time) => `${change} 2027-01-01T${time}Z 1 main:111111111111 proxy:222222222222`;
// By their node's clock, which is hours behind, these started before the change.
const REPLACED = { main: running('main', '4'), proxy: running('proxy', '5') };

it('lists the sidecars, and no other init container', () => {
  expect(runningContainers(aPod()).map(({ id }) => id)).toEqual(['main:111111111111', 'proxy:222222222222']);
});

it("counts a pod as new once no marked container runs, whatever its node's clock says", () => {
  const mark = markOf('ca', '12:02:00');
  const pods = [aPod({ mark }), aPod({ mark, main: REPLACED.main }), aPod({ mark, ...REPLACED })];

  expect(pods.map((pod) => mayPredate(pod, CHANGED_AT, 120_000))).toEqual([true, true, false]);
});

it('counts a pod as old while only its sidecar is', () => {
  expect(mayPredate(aPod({ main: running('main', '4', '2027-01-01T13:00:00Z') }), CHANGED_AT, 0)).toBe(true);
});

it.each([
  ['ca', '12:01:59', 'ca', false],
  ['key', '12:02:00', 'ca', true],
  ['ca', '12:02:00', 'key', false],
  ['key', '11:59:59', 'key', false],
  ['key', '12:00:00', 'key', true],
])('a restart for the %s at %s serves the %s: %s', (marked, time, asked, expected) => {
  const pod = aPod({ mark: markOf(marked, time), ...REPLACED });

  expect(wasRestartedInPlace(pod, asked, CHANGED_AT)).toBe(expected);
});

it.each([
  ['ca', 1_000, true],
  ['key', 1_000, true],
  ['ca', -1, false],
])('an early restart for the %s, %i ms after which ca.crt was current, serves the CA: %s', (marked, ms, expected) => {
  const pod = aPod({ mark: `${markOf(marked, '12:00:05')} ca@${CHANGED_AT + ms}`, ...REPLACED });

  expect(wasRestartedInPlace(pod, 'ca', CHANGED_AT)).toBe(expected);
  expect(stopMarkOf(pod).containers).toEqual(['main:111111111111', 'proxy:222222222222']);
});

it.each(['', 'true', 'ca yesterday 1', 'ca 2027-01-01T12:02:00Z many'])('ignores the mark "%s"', (mark) => {
  expect(stopMarkOf(aPod({ mark }))).toBeUndefined();
});
