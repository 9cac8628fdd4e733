import { isAtLeast, type TalosOperation, targetsOfOperation } from '../../api/v1alpha1/index.ts';
import type { NodeOverview } from '../operations/fleet/fleet.ts';
import { isUnderWay } from '../operations/operations.ts';
import { type Cell, NODE_STAGES, nodeProgressOf } from '../operations/status/progress.ts';

interface Grid {
  readonly nodeStages: string[];
  readonly nodes: { name: string; role: string; cells: Cell[] }[];
}

/** The progress table of nodes by stage. Rotating the encryption key adds Finalizing, in which the key is renamed. */
export function nodeGrid(operation: TalosOperation, nodes: readonly NodeOverview[]): Grid {
  const rows = nodeProgressOf(operation, nodes);
  if (!targetsOfOperation(operation).includes('etcd-encryption')) return { nodeStages: [...NODE_STAGES], nodes: rows };
  return {
    nodeStages: [...NODE_STAGES, 'Finalizing'],
    nodes: rows.map((row) => ({ ...row, cells: [...row.cells, finalizingCell(operation, row)] })),
  };
}

function finalizingCell({ status }: TalosOperation, { name, role }: Grid['nodes'][number]): Cell {
  if (role === 'worker') return 'unaffected';
  if (status.stage !== 'Finalizing') return isAtLeast(status.stage, 'Finalizing') ? 'done' : 'pending';
  const state = status.keyRotation?.nodes?.find((node) => node.name === name)?.state ?? 'Pending';
  if (state === 'Success' && status.keyRotation?.step === 'RemoveTemporaryName') return 'done';
  return state === 'Pending' && status.keyRotation?.step !== 'RemoveTemporaryName' ? 'pending' : 'applied';
}

const ACTIVITIES: Readonly<Partial<Record<Cell, string>>> = {
  draining: 'Draining',
  rebooting: 'Rebooting',
  unreachable: 'Unreachable',
};

/** Adds each node's state from the running operation, which is more recent than the last read of the cluster. */
export function withActivity(nodes: readonly NodeOverview[], operations: readonly TalosOperation[]): NodeOverview[] {
  const grids = operations.filter(isUnderWay).map((operation) => nodeProgressOf(operation, nodes));
  return nodes.map((node, row) => {
    const [activity] = grids.flatMap((grid) => grid[row]?.cells ?? []).flatMap((cell) => ACTIVITIES[cell] ?? []);
    return { ...node, problem: activity ?? node.problem };
  });
}
