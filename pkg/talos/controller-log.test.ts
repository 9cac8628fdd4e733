import { expect, it } from 'vitest';
import { recentControllerError } from './controller-log.ts';

const CONTROLLER = 'cluster.DiscoveryServiceController';

function errorIn(...lines: string[]) {
  const client = {
    name: 'cp1',
    time: async () => ({ remote: Date.parse('2026-11-05T12:00:30Z') }),
    logs: {
      async *service() {
        yield Buffer.from(lines.join('\n'));
      },
    },
  };
  return recentControllerError(client, CONTROLLER, 60_000);
}

const line = (level, controller = CONTROLLER, time = '12:00:00') =>
  `2026-11-05T${time}.000Z ${level} hello failed {"component": "controller-runtime", "controller": "${controller}"}`;

it.each([
  ['a plain error', line('ERROR'), 'hello failed'],
  ['a coloured error', line('\u001b[31mERROR\u001b[0m'), 'hello failed'],
  ['an old error', line('ERROR', CONTROLLER, '11:59:00'), undefined],
  ["another controller's error", line('ERROR', 'time.SyncController'), undefined],
  ['a lower level', line('\u001b[34mINFO\u001b[0m'), undefined],
])('returns only a recent error of the given Talos controller (the log has %s)', async (_name, text, expected) => {
  expect(await errorIn('the rest of a line that was cut off', text)).toBe(expected);
});

it.each([
  ['is empty', []],
  ['has another format', ['{"level":"error","msg":"hello failed"}']],
  ['has another format for this controller', [line('INFO', 'time.SyncController'), line('ERR')]],
])('searching the Talos controller log for errors fails as malformed if the log %s', async (_name, lines) => {
  await expect(errorIn(...lines)).rejects.toMatchObject({ kind: 'malformed' });
});
