import { TalosError } from './errors.ts';
import { collect } from './invoke.ts';
import type { TalosMachine } from './machine.ts';

/** The log of Talos's controllers. */
export const CONTROLLER_LOG = 'controller-runtime';

/** A busy node logs a few lines a second. */
const TAIL_LINES = 2_000;

const ERROR_LINE = /(\d{4}-\d\d-\d\dT\S+) ERROR ([^{]*) \{.*?"controller": "([^"]+)"/;

/**
 * The message of the latest error that a controller has logged in the last `withinMs`, by the node's own clock. Talos
 * has no resource for the health of its discovery and NTS clients, but both log every failed attempt.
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
  const errors = Buffer.concat(chunks)
    .toString('utf8')
    .split('\n')
    .map((line) => ERROR_LINE.exec(line));
  const [, time = '', message] = errors.findLast((each) => each?.[3] === controller) ?? [];
  return now - Date.parse(time) < withinMs ? message : undefined;
}
