import {
  isAtLeast,
  isBeingAborted,
  isCaTarget,
  type OperationStage,
  operationAbandonable,
  rolloutOf,
  subjectOf,
  type TalosOperation,
  targetsOfOperation,
  tracksOf,
} from '../../../api/v1alpha1/index.ts';
import { droppedFirstByWorkers } from '../../rotation/ca/behind.ts';
import { descriptorsOf } from '../../rotation/ca/targets/index.ts';
import type { Context } from '../../rotation/context.ts';
import { isExcluded } from '../../rotation/membership/participation.ts';
import { downAtHandOff } from '../../rotation/owner-steps/before-switch.ts';
import { mayRebootIn } from '../../rotation/reboot/need.ts';
import { hasCause } from '../../rotation/report-text.ts';
import { openStages } from '../../rotation/summaries.ts';
import { operationStanding } from './progress.ts';

export interface StageProgress {
  readonly name: OperationStage;
  readonly state: 'done' | 'current' | 'todo';
  readonly pointOfNoReturn: boolean;
}

/** The stages that this operation passes through. */
export function stageProgressOf(operation: TalosOperation): StageProgress[] {
  const { spec, status } = operation;
  const stages = openStages(spec, targetsOfOperation(operation).filter(isCaTarget)).slice(1);
  const final = stages.find(
    (stage) => !operationAbandonable({ spec, status: { ...status, stage, conditions: [] } }).abandonable,
  );
  return stages.map((name) => ({
    name,
    state: name === status.stage ? 'current' : isAtLeast(status.stage, name) ? 'done' : 'todo',
    pointOfNoReturn: name === final,
  }));
}

/** The progress of one node in one stage. An `applied` node is being verified, or waits for its turn to reboot. */
export type Cell =
  | 'pending'
  | 'applied'
  | 'draining'
  | 'rebooting'
  | 'done'
  | 'reverting'
  | 'reverted'
  | 'unaffected'
  | 'late'
  | 'unreachable'
  | 'blocked';

export interface TableNode {
  readonly name: string;
  readonly role: string;
  /** What a caller that has just read the node knows beyond the status. */
  readonly seen?: 'behind' | 'verified' | 'healthy' | 'unreachable' | undefined;
}

export interface ProgressTable {
  /** The stages that change node configs. Finalizing is one if the encryption key is renamed in it. */
  readonly nodeStages: OperationStage[];
  readonly nodes: { name: string; role: string; cells: Cell[] }[];
}

/** Each node's progress in each stage, as the CLI and the UI show it. It needs no access to the nodes. */
export function progressTable(operation: TalosOperation, nodes: readonly TableNode[]): ProgressTable {
  const { spec, status } = operation;
  const targets = targetsOfOperation(operation);
  const cas = targets.filter(isCaTarget);
  const stages: OperationStage[] = openStages(spec, cas);
  const nodeStages: OperationStage[] = ['Accepting', 'Issuing', 'Dropping'];
  if (targets.includes('etcd-encryption')) nodeStages.push('Finalizing');
  // The column that shows a node in trouble: the current stage, or else the next or the last that changes configs.
  const used = nodeStages.filter((column) => stages.includes(column));
  const heldUp = used.find((column) => isAtLeast(column, status.stage)) ?? used.at(-1);
  const affectsWorkers = (column: OperationStage): boolean =>
    (column !== 'Finalizing' && descriptorsOf(cas).some(({ concerns }) => concerns === 'all')) ||
    (column === 'Accepting' && tracksOf(spec).some((track) => track === 'join' || track === 'repair'));
  const current = keyCells(operation) ?? rolloutCells(operation, nodes);
  const rollback = rollbackOf(operation);
  const trouble = troubleOf(operation, nodes);

  function cellOf({ name, role }: TableNode, column: OperationStage): Cell {
    if (!stages.includes(column) || (role === 'worker' && !affectsWorkers(column))) return 'unaffected';
    if (rollback !== undefined) return rollback(name, column);
    if (column === status.stage) return current.get(name) ?? 'pending';
    // A stage ends without an excluded worker, which may have missed it.
    const reached = isExcluded(operation, { name, role: role === 'worker' ? role : 'controlplane' })
      ? rolloutOf(status).applied.find(({ machine }) => machine === name)?.stage
      : status.stage;
    return isAtLeast(reached ?? 'Pending', column) ? 'done' : 'pending';
  }
  return {
    nodeStages,
    nodes: nodes.map((node) => ({
      name: node.name,
      role: node.role,
      cells: nodeStages.map((column) => (column === heldUp && trouble(node)) || cellOf(node, column)),
    })),
  };
}

/** The cells of an operation that is being rolled back. An abort never rolls back join secrets. */
function rollbackOf(operation: TalosOperation): ((node: string, column: OperationStage) => Cell) | undefined {
  const { spec, status } = operation;
  const { caRotation, keyRotation } = status;
  const hasCas = tracksOf(spec).includes('ca');
  if (!isBeingAborted(operation) || !(hasCas || tracksOf(spec).includes('keys'))) return undefined;
  return (node, column) => {
    // The CAs are rolled back last. The keys' states compare each node with the step that the abort interrupted.
    const stage = (hasCas ? caRotation : rolloutOf(status)).applied.find(({ machine }) => machine === node)?.stage;
    const lacksKeys = keyRotation?.nodes?.some(({ name, state }) => name === node && state === 'Pending');
    const isBack = hasCas ? stage === 'Pending' : lacksKeys && (keyRotation?.step ?? 'Add') === 'Add';
    if (stage === undefined || !isAtLeast(status.stage, column)) return 'pending';
    if (isBack) return 'reverted';
    return isAtLeast(stage, column) ? 'reverting' : 'pending';
  };
}

const KEY_CELLS = { Pending: 'pending', Deploying: 'applied', Success: 'done', Unknown: 'applied' } as const;

function keyCells({ spec, status: { stage, keyRotation } }: TalosOperation): Map<string, Cell> | undefined {
  if (keyRotation?.nodes === undefined || (tracksOf(spec).length > 1 && stage !== 'Finalizing')) return undefined;
  // Finalizing rolls out two configs, and only the second completes it.
  const halfway = stage === 'Finalizing' && (keyRotation.step === 'RemoveTemporaryName' ? 'Pending' : 'Success');
  return new Map(keyRotation.nodes.map(({ name, state }) => [name, state === halfway ? 'applied' : KEY_CELLS[state]]));
}

function rolloutCells({ status }: TalosOperation, nodes: readonly TableNode[]): Map<string, Cell> {
  const { stage } = status;
  const { targets, etcdRestarted, etcdDraining, etcdRebooting } = status.caRotation;
  const cas = descriptorsOf(targets);
  const applied = rolloutOf(status).applied.filter((each) => each.stage === stage);
  // Only the latest batch of nodes can be unverified: each batch is verified before the next starts, and the last
  // before the reboots start.
  const isRolling = etcdRestarted.length > 0 || (etcdDraining ?? etcdRebooting) !== undefined;
  const unverifiedAt = isRolling ? undefined : applied.at(-1)?.appliedAt;
  const cells = new Map<string, Cell>(
    applied.map(({ machine, appliedAt }) => [machine, appliedAt === unverifiedAt ? 'applied' : 'done']),
  );
  const first = stage === 'Dropping' ? awaitingSecondConfig({ stage, targets: cas }, [...cells.keys()], nodes) : [];
  for (const { name, role, seen } of nodes) {
    if (seen === 'verified' && cells.has(name)) cells.set(name, 'done');
    if ((seen === 'behind' || first.includes(name)) && cells.get(name) === 'done') cells.set(name, 'pending');
    if (mayRebootIn(cas, role, stage) && cells.has(name))
      cells.set(name, etcdRestarted.includes(name) ? 'done' : 'applied');
  }
  if (etcdDraining !== undefined) cells.set(etcdDraining, 'draining');
  if (etcdRebooting !== undefined) cells.set(etcdRebooting, 'rebooting');
  return cells;
}

/** The workers that have dropped one CA ahead of the control planes, and get the rest after them. */
function awaitingSecondConfig(
  pass: Pick<Context, 'stage' | 'targets'>,
  order: string[],
  nodes: readonly TableNode[],
): string[] {
  const early = droppedFirstByWorkers(pass).length;
  if (early === 0 || early === pass.targets.filter(({ concerns }) => concerns === 'all').length) return [];
  const planes = nodes.filter(({ role }) => role !== 'worker').map(({ name }) => order.indexOf(name));
  const end = planes.includes(-1) ? undefined : Math.max(...planes);
  return order.slice(0, end).filter((_, index) => !planes.includes(index));
}

/** Marks the nodes that hold up the operation. A short wait does not count, because a node may be restarting. */
function troubleOf(operation: TalosOperation, nodes: readonly TableNode[]): (node: TableNode) => Cell | undefined {
  const { state, reason } = operationStanding(operation);
  const { stage, remedies = [] } = operation.status;
  // No node restarts at the hand-off, so one that is down is marked at once.
  if (stage === 'AwaitingCredentials' && (reason === 'AwaitingCredentials' || state === 'Paused')) {
    const down = downAtHandOff(operation.status);
    const cell = remedies.some(({ action }) => action === 'power-on') ? 'unreachable' : 'blocked';
    return marking(down, cell);
  }
  if (state !== 'Blocked' && !hasCause(operation.status)) return () => undefined;
  const names = nodes.map(({ name }) => name);
  const { node } = subjectOf(operation.status, names);
  const held = state === 'Blocked' ? 'blocked' : 'late';
  const cell = reason === 'MachineUnknown' ? 'unreachable' : held;
  return marking(node, cell);
}

/** Gives `cell` to the node that the status blames, unless a reading of the node has outdated that. */
function marking(blamed: string | undefined, cell: Cell): (node: TableNode) => Cell | undefined {
  return ({ name, seen }) => {
    if (seen === 'unreachable') return seen;
    return name === blamed && !(seen === 'healthy' && cell !== 'blocked') ? cell : undefined;
  };
}
