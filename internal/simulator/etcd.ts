import { hasExpired } from './expiry.ts';
import { isRouted } from './join.ts';
import type { SimMachine } from './machine.ts';
import type { Random } from './random.ts';
import type { VirtualClock } from './virtual-clock.ts';

/** One entry in etcd's member list. */
export interface SimMember {
  readonly id: string;
  readonly name: string;
  /** The member's address. Undefined if it has never started. */
  readonly address: string | undefined;
  readonly learner: boolean;
}

/**
 * The simulated etcd cluster. A process loads its trusted CAs at startup, but its own certificates can change while it
 * runs. A connection between members lasts until one of them restarts. Quorum depends only on these connections.
 */
export interface SimEtcd {
  members: SimMember[];
  leader: string | undefined;
  alarms: string[];
  /** Whether two running members could open new connections to each other, in both directions. */
  canDial(a: SimMachine, b: SimMachine): boolean;
  /** Whether this node's member is running and connected to a leader that has a majority. */
  isHealthy(machine: SimMachine): boolean;
  /** Opens any missing connections, and starts an election if there is no leader. */
  update(): void;
  /** Drops every connection, so members reconnect only if a new handshake succeeds. */
  cut(): void;
  forfeit(machine: SimMachine): string | undefined;
  /** The member whose ID is in the node's data directory. Undefined if there is none, or if it was removed. */
  memberOf(machine: SimMachine): SimMember | undefined;
  /**
   * Adds the node as a learner, after removing any member with its name. Returns false if etcd or the handshake
   * refuses.
   */
  admit(machine: SimMachine): boolean;
  /** Replaces all members with a new one on this machine, as a recovery from a snapshot does. */
  found(machine: SimMachine): void;
  /** Promotes a learner to a voter. Returns false if there is no leader, or the learner is not connected to it. */
  promote(machine: SimMachine): boolean;
  /** Whether enough members would remain for a quorum if this node's disk were lost permanently. */
  canLose(machine: SimMachine): boolean;
  /** Removes a member. Returns false if etcd refuses because the remaining members would have no quorum. */
  remove(id: string): boolean;
}

/** How long a leader election takes. */
const ELECTION_MS = 1_200;

/** Creates an etcd cluster on the control planes. `planes` is called on every use, so the set can change. */
export function createEtcd(options: {
  readonly clock: VirtualClock;
  readonly random: Random;
  readonly planes: () => readonly SimMachine[];
}): SimEtcd {
  const { clock, planes } = options;
  /**
   * The open connections between members, by the nodes at both ends. Each value holds the start counters of the two
   * etcd processes, so that a restart invalidates the connection.
   */
  const links = new Map<SimMachine, Map<SimMachine, readonly [number, number]>>();
  let electing = false;
  let made = 0;

  const processOf = (machine: SimMachine) => machine.plane?.etcd;
  const isServing = (machine: SimMachine): boolean => {
    const process = processOf(machine);
    return (
      process?.isRunning === true &&
      clock.monotonic() >= process.readyAt &&
      !machine.isCutOff &&
      !hasExpired(clock, process.lastToExpire)
    );
  };
  const memberOf = (machine: SimMachine): SimMember | undefined => {
    const id = machine.plane?.memberId;
    if (id === undefined) return undefined;
    for (const member of etcd.members) if (member.id === id) return member;
    return undefined;
  };
  const isVoter = (machine: SimMachine): boolean => memberOf(machine)?.learner === false;
  const voters = (): SimMember[] => etcd.members.filter((member) => !member.learner);
  const machineOf = ({ id }: SimMember): SimMachine | undefined =>
    planes().find((machine) => machine.plane?.memberId === id);
  const instance = (machine: SimMachine): number => processOf(machine)?.instance ?? 0;
  const isLinked = (a: SimMachine, b: SimMachine): boolean => {
    if (a === b) return isServing(a);
    if (!isRouted(a, b, clock.monotonic())) return false;
    const link = links.get(a)?.get(b);
    return link !== undefined && link[0] === instance(a) && link[1] === instance(b) && isServing(a) && isServing(b);
  };
  const linkOneWay = (from: SimMachine, to: SimMachine): void => {
    const ends = links.get(from) ?? new Map<SimMachine, readonly [number, number]>();
    links.set(from, ends.set(to, [instance(from), instance(to)]));
  };
  const link = (a: SimMachine, b: SimMachine): void => {
    linkOneWay(a, b);
    linkOneWay(b, a);
  };
  // Returns the size of a majority of voters. It avoids allocating an array, because it runs very often.
  const quorum = (): number => {
    let count = 0;
    for (const member of etcd.members) if (!member.learner) count += 1;
    return Math.floor(count / 2) + 1;
  };
  const followers = (leader: SimMachine): number => {
    let count = 0;
    for (const machine of planes()) if (isVoter(machine) && isLinked(leader, machine)) count += 1;
    return count;
  };
  const canLead = (machine: SimMachine): boolean =>
    isVoter(machine) && isServing(machine) && followers(machine) >= quorum();

  function connect(): void {
    const all = planes();
    for (const [index, a] of all.entries()) {
      for (const b of all.slice(index + 1)) {
        if (isServing(a) && isServing(b) && !isLinked(a, b) && etcd.canDial(a, b)) link(a, b);
      }
    }
  }

  function elect(): void {
    electing = false;
    connect();
    const current = planes().find((machine) => machine.name === etcd.leader);
    if (current !== undefined && canLead(current)) return;
    etcd.leader = planes().find(canLead)?.name;
  }

  /** Creates a member with a unique ID, and writes the ID to the node's data directory. */
  function createMember(machine: SimMachine, learner: boolean): SimMember {
    const id = (0x1000 + made).toString(16).padStart(16, '0');
    made += 1;
    if (machine.plane !== undefined) machine.plane.memberId = id;
    return { id, name: machine.name, address: machine.address, learner };
  }

  function leaderOf(): SimMachine | undefined {
    for (const machine of planes()) if (machine.name === etcd.leader) return canLead(machine) ? machine : undefined;
    return undefined;
  }

  /**
   * Whether a joining node and a voter accept each other's certificates. The joining node trusts the CAs on its disk.
   */
  function knows(newcomer: SimMachine, voter: SimMachine): boolean {
    const [{ plane, taken }, pool] = [newcomer, voter.plane?.etcd.pool ?? []];
    const trusted = (taken.etcd?.bundle ?? []).map((ca) => ca.fingerprint);
    return (
      plane !== undefined && pool.includes(plane.etcdLeaf) && trusted.includes(voter.plane?.etcdLeaf ?? plane.etcdLeaf)
    );
  }

  /** etcd's `isConnectedFullySince`: a member accepts a new one only while it is connected to every voter. */
  function isWholeAround(machine: SimMachine): boolean {
    return voters().every((voter) => {
      const other = machineOf(voter);
      return other !== undefined && isLinked(machine, other);
    });
  }

  const etcd: SimEtcd = {
    members: [],
    leader: planes()[0]?.name,
    alarms: [],
    canDial(a, b) {
      const [pa, pb] = [a.plane, b.plane];
      if (pa === undefined || pb === undefined || !isRouted(a, b, clock.monotonic())) return false;
      return pa.etcd.pool.includes(pb.etcdLeaf) && pb.etcd.pool.includes(pa.etcdLeaf);
    },
    isHealthy(machine) {
      const leader = leaderOf();
      return leader !== undefined && isVoter(machine) && isLinked(leader, machine);
    },
    update() {
      connect();
      if (leaderOf() !== undefined || electing) return;
      electing = true;
      clock.schedule(ELECTION_MS, elect);
    },
    cut() {
      links.clear();
      for (const { plane } of planes()) if (plane !== undefined) plane.apiServer.etcdLink = undefined;
      etcd.update();
    },
    forfeit(machine) {
      if (etcd.leader !== machine.name) return undefined;
      const next = planes().find((each) => each !== machine && canLead(each));
      if (next !== undefined) etcd.leader = next.name;
      return next?.name;
    },
    memberOf,
    admit(machine) {
      if (leaderOf() === undefined) return false;
      // The data directory is empty, so Talos removes any member with the same name before it adds this node.
      const namesake = etcd.members.find((member) => member.name === machine.name);
      if (namesake !== undefined && !etcd.remove(namesake.id)) return false;
      // etcd refuses a second member with the same peer URL.
      if (etcd.members.some((member) => member.address === machine.address)) return false;
      // One learner at a time (`--max-learners`).
      if (etcd.members.some((member) => member.learner)) return false;
      const asked = planes().find((each) => etcd.isHealthy(each) && knows(machine, each) && isWholeAround(each));
      if (asked === undefined) return false;
      etcd.members = [...etcd.members, createMember(machine, true)];
      return true;
    },
    found(machine) {
      etcd.members = [createMember(machine, false)];
      etcd.alarms = [];
    },
    promote(machine) {
      const [leader, member] = [leaderOf(), memberOf(machine)];
      if (leader === undefined || member === undefined || !isLinked(leader, machine)) return false;
      etcd.members = etcd.members.map((each) => (each === member ? { ...each, learner: false } : each));
      return true;
    },
    canLose(machine) {
      const left = voters()
        .map(machineOf)
        .filter((each) => each !== undefined && each !== machine);
      return left.length >= quorum();
    },
    remove(id) {
      const leader = leaderOf();
      const member = etcd.members.find((each) => each.id === id);
      if (leader === undefined || member === undefined) return member === undefined;
      const machine = machineOf(member);
      const isActive = machine !== undefined && isLinked(leader, machine);
      // etcd's `mayRemoveMember`: an active voter can be removed only if the other active voters keep a quorum.
      if (!member.learner && isActive && followers(leader) - 1 < 1 + Math.floor((voters().length - 1) / 2))
        return false;
      etcd.members = etcd.members.filter((each) => each !== member);
      etcd.update();
      return true;
    },
  };
  etcd.members = planes().map((machine) => createMember(machine, false));
  etcd.update();
  return etcd;
}
