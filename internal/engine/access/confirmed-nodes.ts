import type { TalosOperation } from '../../../api/v1alpha1/index.ts';
import { type ConfirmedNode, confirmedBy, isAmong } from '../../rotation/approved-nodes.ts';
import { isKnown } from '../../rotation/context.ts';
import { type ConfirmedNodes, readConfirmedNodes, saveConfirmedNodes } from '../../store/confirmed-nodes.ts';
import type { Actor } from '../act/actor.ts';
import type { Memory, Observed, ObserveInput } from '../observe/observe.ts';
import { secretDrift } from '../observe/secret-drift.ts';

/** Only one operation runs at a time, so an earlier one's list cannot change once this one has started. */
const earlierLists = new WeakMap<Memory, { readonly uid: string; readonly nodes: Confirmed }>();

type Confirmed = readonly ConfirmedNode[] | undefined;

/**
 * Adds the nodes that an earlier rotation after a leak did not confirm, and that lack a current secret. A node that has
 * all of them got them from the user, so one that joined later needs no approval.
 */
export async function observeUnconfirmed(input: ObserveInput, observed: Observed): Promise<Observed> {
  const confirmed = await confirmedEarlier(input);
  if (confirmed === undefined) return observed;
  const { observation } = observed;
  // Without a list of Nodes, the user's own endpoints stand in for it.
  const isEndpoint = (name: string): boolean =>
    observed.machines.some((each) => each.name === name && each.address === name && each.node === undefined);
  const others = observation.machines
    .filter(isKnown)
    .filter((node) => !isAmong(confirmed, node) && !isEndpoint(node.name));
  if (others.length === 0) return observed;
  const { drift, unread } = await secretDrift(input.ports.store, input.session, others);
  const behind = others.filter(
    ({ name, talos }) =>
      unread.has(name) ||
      drift.some(({ machine }) => machine === name) ||
      Object.values(talos.value.standing).some(({ stage }) => stage === 'Foreign'),
  );
  return { ...observed, observation: { ...observation, unconfirmed: behind.map(({ name }) => name) } };
}

async function confirmedEarlier({ ports: { store }, memory, operation }: ObserveInput): Promise<Confirmed> {
  const { uid } = operation.metadata;
  const known = earlierLists.get(memory);
  if (known?.uid === uid) return known.nodes;
  // Earlier releases stored no list, so their operations count too.
  const lists = [await readConfirmedNodes(store), ...(await store.listOperations()).map(listOf)];
  const latest = lists
    .filter((list) => list !== undefined)
    .sort((a, b) => a.startedAt.localeCompare(b.startedAt))
    .at(-1);
  const nodes = latest?.uid === uid ? undefined : latest?.nodes;
  if (operation.status.stage !== 'Pending') earlierLists.set(memory, { uid, nodes });
  return nodes;
}

/** Stores the nodes that a rotation after a leak has confirmed so far. Safe to repeat. */
export function rememberConfirmed({ ports, observed }: Actor): Promise<void> {
  return saveConfirmedNodes(ports.store, listOf(observed.observation.operation));
}

function listOf(operation: TalosOperation): ConfirmedNodes | undefined {
  const { uid, creationTimestamp } = operation.metadata;
  const nodes = confirmedBy(operation);
  return nodes && { uid, startedAt: creationTimestamp, nodes };
}
