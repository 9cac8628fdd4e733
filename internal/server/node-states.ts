import { isBeingAborted, isRepair, outageOf, type TalosOperation } from '../../api/v1alpha1/index.ts';
import type { ClusterOverview, NodeOverview } from '../operations/fleet/fleet.ts';
import { isUnderWay } from '../operations/operations.ts';
import type { Stop } from '../operations/status/progress.ts';
import { type Cell, type ProgressTable, progressTable, type TableNode } from '../operations/status/progress-table.ts';

// There are two sources for the state of a node: its last reading, and the status of an operation. The newer one wins.

/** The nodes without the problems that an operation has since seen end. */
export function sinceReading(nodes: readonly NodeOverview[], operations: readonly TalosOperation[]): NodeOverview[] {
  return nodes.map((node) => {
    const isBack = operations.some((each) => seenHealthyAt(each, node) > (node.readAt ?? Number.POSITIVE_INFINITY));
    return isBack && node.unreachable ? { ...node, problem: '', unreachable: false } : node;
  });
}

/**
 * When an operation last showed that a node works. A rotation moves on only while every control plane is healthy.
 * A repair and an abort do not wait for that.
 */
function seenHealthyAt(operation: TalosOperation, { name, role }: NodeOverview): number {
  const { caRotation, keyRotation } = operation.status;
  const { etcdRestarted, etcdRebooting, etcdRestartedAt, etcdRebootEndedAt, stageStartedAt } = caRotation;
  const isGated = role === 'controlplane' && !isRepair(operation.spec) && !isBeingAborted(operation);
  const applied = [...caRotation.applied, ...(keyRotation?.applied ?? [])];
  const times = [
    ...applied.filter(({ machine }) => isGated || machine === name).map(({ appliedAt }) => appliedAt),
    isGated && etcdRebooting !== name ? etcdRestartedAt : undefined,
    isGated ? stageStartedAt : undefined,
    etcdRestarted.at(-1) === name ? etcdRebootEndedAt : undefined,
  ];
  return Math.max(0, ...times.flatMap((time) => (time === undefined ? [] : Date.parse(time))));
}

/** An operation's grid of nodes. While no process runs it, its status stands still, so every reading is newer. */
export function gridOf(
  operation: TalosOperation,
  nodes: readonly NodeOverview[],
  stop: Stop | undefined,
): ProgressTable {
  const { spec, status } = operation;
  const isStopped = stop !== undefined && isUnderWay(operation);
  function seenOn({ name, unreachable, problem }: NodeOverview): TableNode['seen'] {
    // At the hand-off the operation may not have noticed yet.
    const isNeeded = status.stage === 'AwaitingCredentials' && !spec.excludeNodes?.includes(name);
    if (unreachable) return isNeeded ? 'unreachable' : undefined;
    return isStopped && problem === '' ? 'healthy' : undefined;
  }
  const table = progressTable(
    operation,
    nodes.map((node) => ({ name: node.name, role: node.role, seen: seenOn(node) })),
  );
  if (!isStopped) return table;
  const settled = (cell: Cell, row: number): Cell =>
    cell === 'rebooting' || cell === 'draining' ? (nodes[row]?.unreachable ? 'unreachable' : 'applied') : cell;
  return {
    ...table,
    nodes: table.nodes.map((node, row) => ({ ...node, cells: node.cells.map((cell) => settled(cell, row)) })),
  };
}

/**
 * The nodes with what the cluster's findings say about them. Without a quorum Kubernetes lists no Node, so only the
 * findings know their faults. A node that merely differs from the bundle is not called unready.
 */
export function withFindings(nodes: readonly NodeOverview[], findings: ClusterOverview['findings']): NodeOverview[] {
  const isQuorumLost = outageOf(findings) === 'QuorumLost';
  const byNode = Map.groupBy(findings, (finding) => finding.nodes?.[0]);
  return nodes.map((node) => {
    const own = (wanted: string) => byNode.get(node.name)?.find(({ kind }) => kind === wanted);
    const [fault, difference] = [
      own('NotReady'),
      (own('Drift') && 'Drift') || (own('RebootRequired') && 'Reboot required'),
    ];
    if (!(fault && isQuorumLost) && !difference) return node;
    const unreachable = fault?.reason === 'NodeUnreachable';
    return {
      ...node,
      problem: unreachable ? 'Unreachable' : (fault?.message ?? difference ?? ''),
      unreachable,
      readAt: undefined,
    };
  });
}

const ACTIVITIES: Readonly<Partial<Record<Cell, string>>> = {
  draining: 'Draining',
  rebooting: 'Rebooting',
  late: 'Overdue',
  unreachable: 'Unreachable',
};

/** The nodes as the cluster's page shows them, with what the operation in progress is doing to each. */
export function presentNodes(
  read: readonly NodeOverview[],
  operations: readonly TalosOperation[],
  stop: Stop | undefined,
): NodeOverview[] {
  const nodes = sinceReading(read, operations);
  const grids = operations.filter(isUnderWay).map((operation) => gridOf(operation, nodes, stop).nodes);
  return nodes.map((node, row) => {
    const [activity] = grids.flatMap((grid) => grid[row]?.cells ?? []).flatMap((cell) => ACTIVITIES[cell] ?? []);
    // A node's own problem says more than that it is overdue.
    return { ...node, problem: (activity === ACTIVITIES.late && node.problem) || (activity ?? node.problem) };
  });
}
