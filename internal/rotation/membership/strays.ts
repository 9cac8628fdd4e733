import type { TalosOperation } from '../../../api/v1alpha1/index.ts';
import { someNames } from '../names.ts';
import { isDispensable, type StrayNode } from './participation.ts';

/** What tells two Nodes with one address apart. */
export interface AddressClaim {
  readonly name: string;
  readonly address: string;
  readonly isReady: boolean;
  /** The kubelet's last sign of life, in ms since the epoch. */
  readonly lastSeenAt: number;
}

/**
 * Maps each Node that was left behind to the Node that has its address now. A machine that changes its hostname
 * registers a new Node, and Kubernetes keeps the old one. So does a new machine that reuses an address.
 */
export function successorsOf(claims: readonly AddressClaim[]): Map<string, AddressClaim> {
  const successors = new Map<string, AddressClaim>();
  for (const rivals of Map.groupBy(claims, ({ address }) => address).values()) {
    const latest = rivals.reduce((a, b) => (b.lastSeenAt > a.lastSeenAt ? b : a));
    for (const { name, isReady, lastSeenAt } of rivals) {
      if (!isReady && lastSeenAt < latest.lastSeenAt) successors.set(name, latest);
    }
  }
  return successors;
}

/** The Node objects without a machine that block an operation. */
export function blockingStrays(
  operation: Pick<TalosOperation, 'spec' | 'status'>,
  strays: readonly StrayNode[] = [],
): StrayNode[] {
  return strays.filter((each) => !isDispensable(operation, each));
}

/** Why a Node has no machine, as a clause that follows the Node's name in a message. */
export function strayProblem({ successor }: StrayNode): string {
  return successor === undefined
    ? 'has no address'
    : `was left behind: its address ${successor.address} now belongs to ${successor.name}`;
}

const NAMED = 5;

/** Names the Nodes that have no machine, each with the cause; `undefined` if there are none. */
export function describeStrays(strays: readonly StrayNode[]): string | undefined {
  const unaddressed = strays.filter(({ stray }) => stray === 'no-address').map(({ name }) => name);
  const left = strays.filter(({ stray }) => stray === 'left-behind');
  const parts = [
    ...(unaddressed.length > 0 ? [`Nodes without an address: ${someNames(unaddressed, 20)}`] : []),
    ...left.slice(0, NAMED).map((each) => `Node ${each.name} ${strayProblem(each)}`),
    ...(left.length > NAMED ? [`${left.length - NAMED} more were left behind`] : []),
  ];
  return parts.length === 0 ? undefined : parts.join('; ');
}
