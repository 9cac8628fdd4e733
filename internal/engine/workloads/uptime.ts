import type { RequestLog } from '../../rotation/outcomes/request-log.ts';
import type { Request } from '../clients/ledger.ts';

/** An API server that runs logs the renewal of its own Lease every ten seconds. */
const HEARTBEAT_MS = 15_000;

/** A server that shuts down ends all of its own watches at once. Otherwise they time out at random. */
const WATCHES_AT_SHUTDOWN = 20;

/** A server that shuts down takes no more requests, and its successor needs time to start. One of these seconds is silent. */
const SECONDS_AFTER_STOP = [1, 2, 3];

/** Finds in the audit logs when the API servers were not running. */
export class Uptime {
  /** By node, the seconds in which it logged something, and how many watches of its own ended in each. */
  readonly #seconds = new Map<string, Map<number, number>>();

  add({ node = '', time, endedAt, isWatch, user }: Request): void {
    const seconds = this.#seconds.getOrInsertComputed(node, () => new Map<number, number>());
    const loggedAt = endedAt ?? time;
    const [first, last] = [time - (time % 1_000), loggedAt - (loggedAt % 1_000)];
    if (!isWatch && !seconds.has(first)) seconds.set(first, 0);
    seconds.set(
      last,
      (seconds.get(last) ?? 0) + Number(isWatch === true && user === 'system:apiserver' && endedAt !== undefined),
    );
  }

  /** The stops of each server, and the periods without any, since a time. */
  since(time: number): Pick<RequestLog, 'stops' | 'continuesAfter' | 'outages'> {
    const nodes = [...this.#seconds].map(([node, all]) => ({
      node,
      seconds: [...all.keys()].filter((second) => second >= time),
      shutdowns: [...all].flatMap(([second, ended]) => (ended >= WATCHES_AT_SHUTDOWN ? second : [])),
    }));
    return {
      stops: new Map(
        nodes.map(({ node, seconds, shutdowns }) => [
          node,
          [...shutdowns, ...silences(seconds).map(({ from }) => from)].sort((a, b) => a - b),
        ]),
      ),
      continuesAfter: (node, at) =>
        SECONDS_AFTER_STOP.every((later) => this.#seconds.get(node)?.has(at - (at % 1_000) + later * 1_000)),
      outages: silences(nodes.flatMap(({ seconds }) => seconds)).map(({ from, to }) => ({
        from: from + HEARTBEAT_MS,
        to,
      })),
    };
  }
}

function silences(seconds: readonly number[]): { from: number; to: number }[] {
  return seconds
    .toSorted((a, b) => a - b)
    .map((from, index, all) => ({ from, to: all[index + 1] ?? from }))
    .filter(({ from, to }) => to - from > HEARTBEAT_MS);
}
