import type { AuditEntry, ClusterState, Session } from '../../internal/engine/index.ts';
import { createIdentities, createSession } from '../../internal/engine/index.ts';
import type { Clock } from '../../pkg/clock/index.ts';
import { PKI_KINDS } from '../conformance/talos/kinds.ts';
import { type Footprint, footprint, moved } from '../conformance/talos/subject.ts';
import { type FactMeans, readHeld, readShown, UNKNOWN } from './facts.ts';
import type { Facts } from './recording.ts';
import { createRoles, type Roles } from './roles.ts';

/** A machine that is watched. */
export interface WatchedMachine {
  readonly name: string;
  readonly address: string;
  readonly role: 'controlplane' | 'worker';
}

/**
 * The observer's dependencies. They are the engine's own interfaces, so it watches real nodes, labs and simulations in
 * the same way.
 */
export interface ObserverOptions extends Pick<FactMeans, 'connections' | 'issueLeaf'> {
  readonly clock: Clock;
  readonly machines: readonly WatchedMachine[];
  readState(): Promise<ClusterState>;
  readAudit(): Promise<readonly AuditEntry[]>;
  /** The interval between observations of a node that may be changing, in milliseconds. */
  readonly tickMs: number;
}

/** One observation of a node, with the times of its first and last call in milliseconds since the epoch. */
export interface Sight {
  readonly from: number;
  readonly until: number;
  /** What changed since the previous observation. */
  readonly moved: readonly string[];
  /** The CAs that the node stores, serves and accepts. An unreadable value is kept from the previous observation. */
  readonly facts: Facts;
}

/** Watches a rotation from outside until `end` is called. */
export interface Observer {
  readonly roles: Roles;
  /** A session that connects to each node with credentials that the node currently accepts. */
  readonly session: Session;
  /** All observations of each node, in order. */
  readonly sights: ReadonlyMap<string, readonly Sight[]>;
  /** Observes every node one last time and stops. Throws if a node is unreachable. */
  end(): Promise<void>;
  close(): void;
}

/** How long a node is polled at the fastest rate after Ichor acts on it or its state changes. */
const RESTLESS_MS = 30_000;
/** The interval between observations of an idle node. */
const AT_REST_MS = 10_000;
/** The number of attempts at the final observation, because a call to a busy node may time out. */
const LAST_LOOKS = 10;

interface Watched {
  readonly machine: WatchedMachine;
  readonly sights: Sight[];
  print: (Footprint & { readonly bootId: string }) | undefined;
  lookedAt: number;
  restlessUntil: number;
}

/** Starts watching, and resolves once every node has been observed. Throws if a node is unreachable at the start. */
export async function startObserver(options: ObserverOptions): Promise<Observer> {
  const { clock, connections, issueLeaf, machines } = options;
  const roles = createRoles((await options.readState()).bundle);
  const session = createSession({ connections, clock });
  const identities = createIdentities(clock, issueLeaf);
  const means: FactMeans = { connections, issueLeaf, now: () => clock.now(), roles };
  const all = machines.map((machine): Watched => {
    return { machine, sights: [], print: undefined, lookedAt: 0, restlessUntil: 0 };
  });
  const ended = new AbortController();
  let heard = 0;

  async function prepare(): Promise<void> {
    const state = await options.readState();
    if (state.record !== undefined) roles.learn(state.record);
    session.use(await identities.talos(state, false));
  }

  async function look(watched: Watched): Promise<void> {
    const { machine, sights } = watched;
    const from = clock.now();
    const [bootId, print, held, shown] = await session.talos(machine, (client) =>
      Promise.all([
        client.bootId(),
        footprint(client, PKI_KINDS),
        readHeld(client, machine.role, roles),
        readShown(means, machine),
      ]),
    );
    const until = clock.now();
    const before = watched.print;
    const names = before === undefined ? [] : movedBetween(before, { ...print, bootId });
    if (names.length > 0) watched.restlessUntil = until + RESTLESS_MS;
    watched.print = { ...print, bootId };
    sights.push({ from, until, moved: names, facts: withoutGaps({ ...held, ...shown }, sights.at(-1)?.facts) });
  }

  /** Reads new audit entries, and observes the nodes that they name more often for a while. */
  async function heed(): Promise<void> {
    const entries = await options.readAudit();
    for (const { machine, machines = [] } of entries.slice(heard)) {
      for (const each of all) {
        if ([machine, ...machines].includes(each.machine.name)) each.restlessUntil = clock.now() + RESTLESS_MS;
      }
    }
    heard = entries.length;
  }

  async function tick(): Promise<void> {
    await heed();
    const now = clock.now();
    const due = all.filter((each) => now < each.restlessUntil || now - each.lookedAt >= AT_REST_MS);
    if (due.length === 0) return;
    await prepare();
    await Promise.all(
      due.map(async (each) => {
        each.lookedAt = now;
        await look(each).catch(() => {
          // The node is unreachable or restarting services, so keep polling until it answers.
          each.restlessUntil = clock.now() + RESTLESS_MS;
        });
      }),
    );
  }

  async function watch(): Promise<void> {
    while (!ended.signal.aborted) {
      // Keep watching if a file is read while it is being written, or if a sleep is cancelled.
      await tick().catch(() => undefined);
      await clock.sleep(options.tickMs, ended.signal).catch(() => undefined);
    }
  }

  await prepare();
  await Promise.all(all.map(look));
  const watching = watch();
  return {
    roles,
    session,
    sights: new Map(all.map(({ machine, sights }) => [machine.name, sights])),
    async end() {
      ended.abort();
      await watching;
      for (let left = LAST_LOOKS; ; left -= 1) {
        try {
          await prepare();
          await Promise.all(all.map(look));
          return;
        } catch (error) {
          if (left === 1) throw error;
          await clock.sleep(options.tickMs);
        }
      }
    },
    close() {
      ended.abort();
      session.close();
    },
  };
}

type Print = NonNullable<Watched['print']>;

/**
 * Lists what changed between two observations. A reboot is reported alone, because it restarts everything and resets
 * resource versions, and the number of updates until the node settles is arbitrary.
 */
function movedBetween(before: Print, after: Print): string[] {
  return before.bootId === after.bootId ? moved(before, after) : ['boot'];
}

function withoutGaps(now: Facts, before: Facts | undefined): Facts {
  const filled = Object.entries(now).map(([name, value]) => [
    name,
    value === UNKNOWN ? (before?.[name] ?? value) : value,
  ]);
  return Object.fromEntries(filled) as Facts;
}
