import { stripVTControlCharacters } from 'node:util';
import { TalosError } from './errors.ts';
import { collect } from './invoke.ts';
import type { TalosMachine } from './machine.ts';

/** The log of Talos's controllers. */
export const CONTROLLER_LOG = 'controller-runtime';

/** How many log lines to read. A busy node logs a few lines a second. */
const TAIL_LINES = 2_000;

const LINE = /(\d{4}-\d\d-\d\dT\S+) (DEBUG|INFO|WARN|ERROR) (.*?) \{"/;

/**
 * The message of the latest error that a controller has logged in the last `withinMs`, by the node's own clock. Talos
 * has no resource for the health of its discovery and NTS clients, but both log every failed attempt.
 *
 * @throws {TalosError} `malformed` if the log has an unknown format, which says nothing about the controller's health
 */
export async function recentControllerError(
  client: Pick<TalosMachine, 'name' | 'logs' | 'time'>,
  controller: string,
  withinMs: number,
): Promise<string | undefined> {
  if (client.logs === undefined)
    throw new TalosError({
      kind: 'unsupported',
      machine: client.name,
      call: 'Logs',
      outcome: 'not-done',
      detail: 'no logs',
    });
  const [{ remote: now }, chunks] = await Promise.all([
    client.time(),
    collect(client.logs.service(CONTROLLER_LOG, { tail: TAIL_LINES })),
  ]);
  // Strip the ANSI colour codes that Talos 1.13 and earlier put around the log level.
  const lines = stripVTControlCharacters(Buffer.concat(chunks).toString('utf8')).split('\n');
  const own = lines.filter((line) => line.includes(`"${controller}"`));
  const entries = (own.length > 0 ? own : lines).map((line) => LINE.exec(line));
  if (!entries.some((entry) => entry !== null && !Number.isNaN(Date.parse(entry[1] ?? '')))) {
    const detail = `cannot parse the log of ${CONTROLLER_LOG}`;
    throw new TalosError({ kind: 'malformed', machine: client.name, call: 'Logs', outcome: 'not-done', detail });
  }
  const [, time = '', , message] = (own.length > 0 && entries.findLast((entry) => entry?.[2] === 'ERROR')) || [];
  return now - Date.parse(time) < withinMs ? message : undefined;
}
