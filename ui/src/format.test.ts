import { timestampFromMs } from '@bufbuild/protobuf/wkt';
import { expect, it, onTestFinished, vi } from 'vitest';
import { reasonTitle } from './format.ts';

it.each([
  ['MachineUnknown', false, 'Waiting for a node'],
  ['MachineUnknown', true, 'Node unreachable'],
  ['EtcdNotWhole', false, 'Waiting for etcd'],
  ['ApplyingConfiguration', false, 'Applying configuration'],
])('titles %s as a fault only in a block (%s)', (reason, isBlocked, title) => {
  expect(reasonTitle(reason, isBlocked)).toBe(title);
});

it.each([
  ['ReadOnlyDeploy', 'Adding the new keys'],
  ['WritePromote', 'Switching to the new keys'],
  ['Migrating', 'Rewriting stored objects'],
])('titles the step %s of a key rotation by what it does', (reason, title) => {
  expect(reasonTitle(reason)).toBe(title);
});

it('names the zone of every time', async () => {
  onTestFinished(() => void vi.unstubAllEnvs());
  vi.stubEnv('TZ', 'Asia/Kathmandu');
  vi.resetModules();
  const { dateTime, timeOfDay } = await import('./format.ts');
  const time = timestampFromMs(Date.parse('2030-01-02T03:04:05Z'));

  expect(dateTime(time)).toMatch(/8.49.*\+5.45/);
  expect(timeOfDay(time)).toMatch(/08.49.05.*\+5.45/);
});

it("gives the times and stages in the server's texts as the pages show them", async () => {
  onTestFinished(() => void vi.unstubAllEnvs());
  vi.stubEnv('TZ', 'Asia/Kathmandu');
  vi.resetModules();
  const { localized } = await import('./format.ts');

  expect(localized('it has no events since 2030-01-02T03:04:05.678Z.')).toMatch(/since .*2030.*8.49.*\+5.45\.$/);
  expect(localized('20 s, until 03:04:05 UTC')).toMatch(/until 08.49.05.*\+5.45$/);
  expect(localized('check again after 03:04 UTC')).toMatch(/after 08.49.*\+5.45$/);
  expect(localized('entering AwaitingCredentials')).toBe('entering Awaiting credentials');
  for (const kept of ['set at=2030-01-02T03:04:05Z', 'Sundays at 04:00 UTC', 'after 99:99 UTC', '2030-13-45T03:04:05Z'])
    expect(localized(kept)).toBe(kept);
});
