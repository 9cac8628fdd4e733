/** A summary of what was observed while a cluster was being changed. */
export interface Watched {
  /** The most Nodes that were cordoned at once. `cordoned` lists every Node that was cordoned at any time. */
  readonly cordonedAtOnce: number;
  readonly cordoned: readonly string[];
  /** `node: member` for each etcd member that was missing from a node's member list. */
  readonly lostMembers: readonly string[];
  /** The successive contents of `/system/secrets/etcd/ca.crt` on each control plane, starting with the initial one. */
  readonly trustFiles: Readonly<Record<string, readonly (readonly string[])[]>>;
  /** The number of reboots that were observed on each node. */
  readonly boots: Readonly<Record<string, number>>;
  /** The most control planes whose Talos API was unreachable at the same time. */
  readonly silentAtOnce: number;
  /** The longest time that each control plane's API server failed `/readyz`, in ms. */
  readonly longestUnreadyMs: Readonly<Record<string, number>>;
  /** How often no API server was ready. */
  readonly allUnready: number;
  /** The successive contents of requestheader-client-ca-file. */
  readonly requestHeader: readonly (readonly string[])[];
  /** The longest time that each extension API was reported as unavailable, in ms. */
  readonly longestUnavailableMs: Readonly<Record<string, number>>;
  /** The number of requests to the metrics API, and how many of them failed. */
  readonly metrics: { readonly asked: number; readonly failed: number };
  /** How many lists of Nodes, etcd members and extension APIs were read. */
  readonly answered: { readonly nodes: number; readonly members: number; readonly extensions: number };
}

/** One observation of the cluster. A value that could not be read is `undefined`. */
export interface Look {
  /** The monotonic time of the observation, in ms. */
  readonly at: number;
  readonly nodes: readonly { readonly name: string; readonly cordoned: boolean }[] | undefined;
  readonly headers: readonly string[] | undefined;
  readonly extensions: readonly { readonly name: string; readonly available: boolean }[] | undefined;
  readonly metrics: 'absent' | 'answered' | 'failed';
  readonly boots: readonly (readonly [string, string | undefined])[];
  readonly perPlane: readonly PlaneLook[];
}

interface PlaneLook {
  readonly name: string;
  readonly members: readonly string[] | undefined;
  readonly trust: readonly string[] | undefined;
  readonly ready: boolean;
}

/** Accumulates observations. It keeps the last value of each field to detect changes. */
export interface Tally {
  add(look: Look): void;
  watched(): Watched;
}

/** An empty tally of a cluster with these control planes. */
export function createTally(planes: readonly string[]): Tally {
  const cordons = createCordons();
  const boots = createBoots(planes);
  const members = createMembers();
  const unready = createGaps();
  const unavailable = createGaps();
  const extensions = new Set<string>();
  const trust = new Map<string, (readonly string[])[]>(planes.map((name) => [name, []]));
  const headers: (readonly string[])[] = [];
  const metrics = { asked: 0, failed: 0 };
  const answered = { nodes: 0, members: 0, extensions: 0 };
  let allUnready = 0;
  let wereAllUnready = false;

  return {
    add(look) {
      answered.nodes += Number(look.nodes !== undefined);
      answered.members += look.perPlane.filter((plane) => plane.members !== undefined).length;
      answered.extensions += Number(look.extensions !== undefined);
      cordons.add(look.nodes ?? []);
      boots.add(look.boots);
      for (const plane of look.perPlane) {
        unready.add(plane.name, look.at, !plane.ready);
        members.add(plane);
        noteChange(trust.get(plane.name) ?? [], plane.trust);
      }
      const areAllUnready = look.perPlane.every((plane) => !plane.ready);
      if (areAllUnready && !wereAllUnready) allUnready += 1;
      wereAllUnready = areAllUnready;
      noteChange(headers, look.headers);
      for (const { name } of look.extensions ?? []) extensions.add(name);
      // An API that has left the list is unavailable too.
      for (const name of look.extensions ? extensions : [])
        unavailable.add(name, look.at, !look.extensions?.some((each) => each.name === name && each.available));
      if (look.metrics !== 'absent') metrics.asked += 1;
      if (look.metrics === 'failed') metrics.failed += 1;
    },
    watched: () => ({
      ...cordons.seen(),
      ...boots.seen(),
      lostMembers: members.lost(),
      trustFiles: Object.fromEntries(trust),
      longestUnreadyMs: unready.longest(),
      allUnready,
      requestHeader: headers,
      longestUnavailableMs: unavailable.longest(),
      metrics,
      answered,
    }),
  };
}

function noteChange(changes: (readonly string[])[], value: readonly string[] | undefined): void {
  if (value !== undefined && changes.at(-1)?.join() !== value.join()) changes.push(value);
}

function createCordons() {
  const ever = new Set<string>();
  let atOnce = 0;
  return {
    add(nodes: NonNullable<Look['nodes']>): void {
      const now = nodes.filter((node) => node.cordoned);
      for (const node of now) ever.add(node.name);
      atOnce = Math.max(atOnce, now.length);
    },
    seen: () => ({ cordonedAtOnce: atOnce, cordoned: [...ever].sort() }),
  };
}

function createBoots(planes: readonly string[]) {
  const last = new Map<string, string>();
  const times = new Map<string, number>();
  let silentAtOnce = 0;
  return {
    add(boots: Look['boots']): void {
      const silent = boots.filter(([name, boot]) => boot === undefined && planes.includes(name));
      silentAtOnce = Math.max(silentAtOnce, silent.length);
      for (const [name, boot] of boots) {
        if (boot === undefined) continue;
        if (last.has(name) && last.get(name) !== boot) times.set(name, (times.get(name) ?? 0) + 1);
        last.set(name, boot);
      }
    },
    seen: () => ({ boots: Object.fromEntries(times), silentAtOnce }),
  };
}

/** Tracks lost etcd members. Every member list must contain all the members of the first one. */
function createMembers() {
  const lost = new Set<string>();
  let first: readonly string[] | undefined;
  return {
    add({ name, members }: PlaneLook): void {
      if (members === undefined) return;
      first ??= members;
      for (const member of first.filter((each) => !members.includes(each))) lost.add(`${name}: ${member}`);
    },
    lost: () => [...lost].sort(),
  };
}

/** Tracks the longest outage of each named component, measured from the first to the last poll that found it down. */
function createGaps() {
  const since = new Map<string, number>();
  const longest = new Map<string, number>();
  return {
    add(name: string, at: number, isGap: boolean): void {
      if (!isGap) {
        since.delete(name);
        return;
      }
      const begun = since.getOrInsert(name, at);
      longest.set(name, Math.max(longest.get(name) ?? 0, Math.round(at - begun)));
    },
    longest: (): Record<string, number> => Object.fromEntries(longest),
  };
}
