import type { Clock } from '../../../pkg/clock/index.ts';
import { isTalosError, MEMBER, type Member, type Resource } from '../../../pkg/talos/index.ts';
import type { MachineObservation, Reading, UnlistedMachine } from '../../rotation/observation.ts';
import type { ListedMachine } from '../machines.ts';
import type { Session } from '../session.ts';
import { readingOf } from '../unknown.ts';

/** What the engine remembers about the members that Talos discovery lists. */
export interface Members {
  /** The results of probing each member. Times are from the monotonic clock. */
  readonly asked: Map<string, History>;
  /**
   * The names that once had a Node. If such a member loses its Node and stops responding, it was removed, for example
   * by an autoscaler.
   */
  readonly listed: Set<string>;
}

interface History {
  /** When a probe last got no response. Absent if the member has responded since. */
  readonly silentAt?: number;
  readonly heard?: { readonly at: number; readonly as: Candidate };
}

/** The input for finding machines that have no Node. */
export interface UnlistedInput {
  readonly session: Session;
  readonly clock: Pick<Clock, 'monotonic'>;
  readonly members: Members;
  readonly machines: readonly ListedMachine[];
}

/** A discovery member without a Node, and the result of probing it. */
interface Candidate extends UnlistedMachine {
  /** Absent if the machine does not respond or rejects the client. */
  readonly bootId?: string;
}

/** The timeout of one probe. It is short, because every observation waits for it. */
const ASK_MS = 3_000;

/**
 * The timeout for listing discovery members. It equals that of the other reads of a control plane, which run
 * concurrently and may be proxied.
 */
const LIST_MS = 10_000;

/**
 * How long to wait before probing an unresponsive member again. Machines that an autoscaler has removed stay in
 * discovery for half an hour.
 */
const ASK_AGAIN_MS = 30_000;

/** A member counts as reachable for this long after its last response, because it may be rebooting or slow. */
const HEARD_MS = 600_000;

/**
 * Starts searching discovery for machines that have no Node, in parallel with the rest of an observation. The result
 * leaves out machines that have a Node under another name and address.
 */
export function lookForUnlisted(
  input: UnlistedInput,
): (seen: readonly MachineObservation[]) => Promise<Reading<readonly UnlistedMachine[]>> {
  for (const { name } of input.machines) input.members.listed.add(name);
  const begun = candidatesOf(input);
  return async (seen) => {
    const reading = await begun;
    if (!reading.known) return reading;
    const boots = new Set(seen.flatMap(({ talos }) => (talos.known ? [talos.value.bootId] : [])));
    const unlisted = reading.value.filter(({ bootId }) => bootId === undefined || !boots.has(bootId));
    return { known: true, value: unlisted.map(({ name, address, answers }) => ({ name, address, answers })) };
  };
}

/**
 * Asks every control plane for its discovery members, because one that has just booted knows only itself. If the
 * answers lack even the known Nodes, the result is unknown: `unreachable` if a control plane could not be asked, and
 * otherwise `failed`, as when discovery is disabled.
 */
async function candidatesOf(input: UnlistedInput): Promise<Reading<readonly Candidate[]>> {
  const { session, machines } = input;
  const planes = machines.filter(({ role }) => role === 'controlplane');
  const readings = await Promise.all(
    planes.map((each) => readingOf(() => session.talos(each, (it) => it.list(MEMBER, { deadlineMs: LIST_MS })))),
  );
  const members = new Map(
    readings.flatMap((each) => (each.known ? each.value.map((member) => [member.metadata.id, member] as const) : [])),
  );
  const named = machines.filter(({ name }) => members.has(name)).length;
  const strangers = [...members.values()].filter((member) => !isListed(member, machines));
  // A member without a Node is reported even if discovery lacks some of the known Nodes.
  if (named < machines.length && strangers.length === 0) {
    const unread = readings.find((each) => !each.known);
    if (unread !== undefined) return { ...unread, why: 'unreachable' };
    return {
      known: false,
      why: 'failed',
      message: `discovery names ${named} of the ${machines.length} machines in the list`,
    };
  }
  return { known: true, value: await Promise.all(strangers.map((member) => ask(input, member))) };
}

function isListed({ metadata, spec }: Resource<Member>, machines: readonly ListedMachine[]): boolean {
  return machines.some(({ name, address, otherAddresses = [], node }) => {
    const addresses = [address, ...otherAddresses, ...(node?.internalIps ?? [])];
    return name === metadata.id || spec.addresses.some((each) => addresses.includes(each));
  });
}

async function ask(
  { session, clock, members: { asked, listed } }: UnlistedInput,
  member: Resource<Member>,
): Promise<Candidate> {
  const { id: name } = member.metadata;
  const { addresses } = member.spec;
  const unheard = { name, address: addresses.join(', '), answers: false };
  const key = `${name} ${unheard.address}`;
  const before = asked.get(key) ?? {};
  const { silentAt, heard } = before;
  const lately =
    heard !== undefined && !listed.has(name) && clock.monotonic() - heard.at < HEARD_MS ? heard.as : unheard;
  if (silentAt !== undefined && clock.monotonic() - silentAt < ASK_AGAIN_MS) return lately;
  const answers = await Promise.all(addresses.map((address) => askAt(session, { name, address })));
  const found = answers.find((each) => each !== undefined);
  const at = clock.monotonic();
  asked.set(key, found === undefined ? { ...before, silentAt: at } : { heard: { at, as: found } });
  return found ?? lately;
}

/**
 * Probes a machine. One that serves a certificate of this cluster belongs to it, even if it rejects our certificate or
 * the call.
 */
async function askAt(session: Session, at: { name: string; address: string }): Promise<Candidate | undefined> {
  try {
    const bootId = await session.talos(at, (client) => client.bootId({ deadlineMs: ASK_MS }));
    return { ...at, answers: true, bootId };
  } catch (error) {
    const isUnheard =
      !isTalosError(error) || isTalosError(error, 'unreachable', 'timeout', 'untrusted-server', 'maintenance');
    return isUnheard ? undefined : { ...at, answers: true };
  }
}
