import { expect, it } from 'vitest';
import { DEFAULT_CA, KEY, POLL, READS_ONCE, REBOOTS } from '../applications/builders.ts';
import { aDesk } from '../applications/desk.ts';
import { replacePods, restartContainers } from '../applications/hands.ts';
import { cutPower } from '../applications/world/nodes.ts';

const holding = (client: object, more = {}) => ({
  ...{ containers: [[{ ...READS_ONCE, ...client }]], initSeconds: 2, emptyDirs: [{ name: 'data', holds: 'file' }] },
  ...more,
});

it('keeps the files of a pod whose init container has run again after a power cut', async () => {
  const desk = await aDesk('1+1', [
    holding({}, { startsOn: ['cp1'], initMountsAll: true, hadPowerCut: true }),
    holding({}, { startsOn: ['w1'], initMountsAll: true }),
    holding({}, { startsOn: ['w1'] }),
  ]);
  cutPower(desk.site, desk.site.world.find('w1'), 120);
  await desk.pass(600);
  expect(desk.apps.map(({ pods }) => pods[0].rerun?.count)).toEqual([1, 1, 1]);

  const refusal = await desk.ichor(`cluster rotate ${REBOOTS} --dry-run`);
  const { code, text } = await desk.rotate(DEFAULT_CA);

  expect([refusal.code, code, desk.fates()], text).toEqual([4, 0, [[1], [1], [1]]]);
  expect(refusal.text).toMatch(/alder-\S+ \(emptyDir data\)/);
});

it.each([DEFAULT_CA, KEY])('judges a pod with an init container by its requests (%s)', async (flags) => {
  const desk = await aDesk('1+0', [
    holding({ usesCopy: true }),
    holding({ calls: POLL.calls, every: POLL.every, usesCopy: true }, { kind: 'StatefulSet' }),
    holding({}),
    holding({}, { containers: [[]] }),
    holding({}, { containers: [[]], initSeconds: undefined }),
    holding({}, { emptyDirs: [{ name: 'data', holds: 'cached' }] }),
  ]);

  const { code, text } = await desk.rotate(flags);
  await desk.pass(900);
  const check = await desk.check();

  expect([code, desk.fates(), check.code], text).toEqual([0, [...Array(5).fill([1]), 'replaced'], 11]);
  const rows = desk.apps.map(({ spec }) => check.rows.find(({ owner }) => owner.endsWith(`/${spec.name}`)));
  expect(text).not.toContain('until you restart it');
  const [copying, , , silent] = rows;
  expect(rows.map(({ outcome }) => outcome).join(' ')).toBe('CutOff CutOff Working Unknown Working Working');
  expect(copying.command).toContain('rollout restart deployment/alder');
  expect(copying.note).toContain('without the data in the emptyDir data');
  expect([silent.command, silent.isUnverified]).toEqual([undefined, undefined]);
  expect(silent.note).toMatch(/^only if it has lost the API, replace its pods/);

  for (const app of desk.apps.slice(0, 2)) await replacePods(desk.site, app);
  await desk.pass(200);
  expect((await desk.check()).code).toBe(0);
});

it('stops asking for the restart in place of a pod with an init container, once that is done', async () => {
  const desk = await aDesk('1+0', [holding({}, { kind: 'Database', replicas: 2, containers: [[]] })]);
  const rowOf = ({ rows }) => rows.find(({ owner }) => owner.endsWith('/alder'));
  await desk.rotate(KEY);
  await desk.pass(600);
  const before = await desk.check();
  const [first, second] = rowOf(before).command.match(/talosctl [^&]*[^& ]/g);

  await restartContainers(desk.site, desk.apps[0], first);
  const between = await desk.check();
  await restartContainers(desk.site, desk.apps[0], rowOf(between).command);
  await desk.pass(300);
  const after = await desk.check();

  expect([before.code, between.code, after.code]).toEqual([12, 12, 0]);
  expect(rowOf(between).command).toBe(second);
  expect(rowOf(after)).toMatchObject({
    outcome: 'Unknown',
    note: expect.stringMatching(/^only if it has lost the API/),
  });
});
