import type { Clock } from '../../../pkg/clock/index.ts';
import { isTalosError, MEMBER, type Member, type Resource } from '../../../pkg/talos/index.ts';
import type { MachineObservation, Reading, UnlistedMachine } from '../../rotation/observation.ts';
import type { ListedMachine } from '../machines.ts';
import type { Session } from '../session.ts';
import { readingOf } from '../unknown.ts';

/** What one run remembers of the members of discovery. */
export interface Members {
  /** What became of asking them; times are of the monotonic clock. */
  readonly asked: Map<string, History>;
  /** Names that were in the list once. One of these that loses its Node and then goes silent was removed, as by an autoscaler. */
  readonly listed: Set<string>;
}

interface History {
  /** When it was last asked in vain; absent where it has answered since. */
  readonly silentAt?: number;
  readonly heard?: { readonly at: number; readonly as: Candidate };
}

/** What machines without a Node are looked for with. */
export interface UnlistedInput {
  readonly session: Session;
  readonly clock: Pick<Clock, 'monotonic'>;
  readonly members: Members;
  readonly machines: readonly ListedMachine[];
}

/** A member that is in no list, and what was heard of it. */
interface Candidate extends UnlistedMachine {
  /** Absent where it does not answer, or refuses us. */
  readonly bootId?: string;
}

/** How long one answer may take: every look waits for it. */
const ASK_MS = 3_000;

/** As long as for the other reads of a control plane, which run at the same time and may be proxied. */
const LIST_MS = 10_000;

/** After how long one that did not answer is asked again. Machines that an autoscaler has removed stay in discovery for half an hour. */
const ASK_AGAIN_MS = 30_000;

/** For so long one that has answered still counts: it may be rebooting, or one answer was slow. */
const HEARD_MS = 600_000;

/**
 * Begins to ask discovery for machines that have no Node, beside the other readings of a look. What it
 * returns leaves out those of these machines that are in the list under another name and address.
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
 * Each control plane is asked: one that has just booted knows nobody but itself. Where they do not even name the list it
 * is unknown: `unreachable` where one of them could not be asked, `failed` where all were, as where discovery is off.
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
  // Who is named counts even where others are missing.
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

/** Whoever shows a certificate of this cluster is of it, also when it refuses ours, or the call. */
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
