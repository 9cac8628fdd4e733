import { MEMBER, NODENAME } from '../../../pkg/talos/index.ts';
import { isKnown } from '../../rotation/context.ts';
import type { MachineObservation } from '../../rotation/observation.ts';
import { hostOf } from '../../rotation/remedies/talosctl.ts';
import type { Session } from '../session.ts';

const ASK_MS = 5_000;

/**
 * Gives the endpoints that stand in for Nodes the names that Talos knows for them. The result is only for messages,
 * because a session finds such a machine by its address. One that nobody can name keeps that address.
 */
export async function withNodeNames(
  session: Pick<Session, 'talos'>,
  endpoints: readonly MachineObservation[],
): Promise<MachineObservation[]> {
  const answering = endpoints.filter(isKnown);
  const options = { deadlineMs: ASK_MS };
  // Only discovery has the name of a node that is off, and it may be disabled.
  const [discovered, own] = await Promise.all([
    Promise.allSettled(answering.map((each) => session.talos(each, (client) => client.list(MEMBER, options)))),
    Promise.allSettled(answering.map((each) => session.talos(each, (client) => client.get(NODENAME, options)))),
  ]);
  const names = new Map([
    ...discovered
      .flatMap((answer) => (answer.status === 'fulfilled' ? answer.value : []))
      .flatMap(({ metadata, spec }) => spec.addresses.map((address) => [address, metadata.id] as const)),
    ...answering.flatMap((each, index) => {
      const answer = own[index];
      return answer?.status === 'fulfilled' && answer.value
        ? [[hostOf(each), answer.value.spec.nodename] as const]
        : [];
    }),
  ]);
  const named = endpoints.map((each) => ({ ...each, name: names.get(hostOf(each)) ?? each.name }));
  // Two endpoints, such as a virtual IP and an address, may lead to one node.
  return [...Map.groupBy(named, ({ name }) => name).values()].flatMap((same) => same.find(isKnown) ?? same.slice(0, 1));
}
