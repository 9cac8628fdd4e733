import type { CaTarget, OperationStage, Reason, TalosOperation, Target } from '../../../api/v1alpha1/index.ts';
import { targetsOf } from '../../rotation/ca/needs.ts';
import { descriptorsOf } from '../../rotation/ca/targets/index.ts';
import type { Decision } from '../../rotation/decision.ts';
import type { Work } from '../../rotation/estimate.ts';
import type { StorageWork } from '../../rotation/keys/storage-work.ts';
import { CONFIG_STAGES, configStageOf, type MachineObservation, type Observation } from '../../rotation/observation.ts';
import { rebootNeed } from '../../rotation/reboot/need.ts';

/** The progress of one node in one stage. */
export type Cell =
  /** The node has not received the config yet. */
  | 'todo'
  /** The node has the config, and is being verified or is waiting for its turn to reboot. */
  | 'told'
  | 'draining'
  | 'rebooting'
  | 'done'
  /** Something other than Ichor changed the node's config. */
  | 'foreign'
  /** The node is unreachable. */
  | 'unknown';

/** The stages that apply a config to the nodes. Each is a column of the live display. */
export const COLUMNS = ['Accepting', 'Issuing', 'Dropping'] as const;

/** One of the columns. */
export type Column = (typeof COLUMNS)[number];

/** One node and its state in each stage. */
export interface Row {
  readonly machine: string;
  readonly role: 'controlplane' | 'worker';
  readonly cells: Readonly<Record<Column, Cell>>;
}

/** One stage of the rotation, and whether the cluster has completed it. */
export interface StageMark {
  readonly stage: Exclude<OperationStage, 'Pending' | 'Done'>;
  readonly state: 'done' | 'current' | 'todo';
}

/** The data that the live display shows. */
export interface Picture {
  readonly operation: string;
  readonly targets: readonly Target[];
  /** The API server restarts that the keys still need. */
  readonly restarts?: number;
  /** The steps and waits that remain. */
  readonly left?: readonly Work[];
  readonly work?: StorageWork | undefined;
  /** The time left in the wait for old service-account tokens, which can take hours. */
  readonly waitMs?: number | undefined;
  readonly stages: readonly StageMark[];
  readonly rows: readonly Row[];
  readonly reason: Reason;
  readonly message: string;
  /** Whether the operation is blocked until the user acts. */
  readonly isBlocked: boolean;
}

/** The input of the live display: the result of one reconcile. */
export interface Look {
  readonly operation: TalosOperation;
  readonly observation: Observation;
  readonly decision: Decision;
}

/** Builds the live display's data from one reconcile. */
export function pictureOf({ operation, observation, decision }: Look): Picture {
  const { status } = operation;
  // In Pending the status has no targets yet, so use the spec's.
  const { targets: frozen } = status.caRotation;
  const targets = frozen.length > 0 ? frozen : targetsOf({ operation, store: observation.store });
  return {
    operation: operation.metadata.name,
    targets,
    stages: stageMarks(status.stage, targets),
    rows: observation.machines.map((machine) => rowOf(machine, { operation, decision })),
    reason: decision.reason,
    message: decision.message,
    isBlocked: decision.kind === 'blocked',
  };
}

const ORDER = ['Accepting', 'AwaitingCredentials', 'Issuing', 'Dropping', 'Finalizing'] as const;

function stageMarks(current: OperationStage, targets: readonly CaTarget[]): StageMark[] {
  const handsOff = descriptorsOf(targets).some(({ handOff }) => handOff);
  const stages = ORDER.filter((stage) => stage !== 'AwaitingCredentials' || handsOff);
  const at = current === 'Done' ? ORDER.length : ORDER.indexOf(current as (typeof ORDER)[number]);
  return stages.map((stage) => {
    const index = ORDER.indexOf(stage);
    return { stage, state: index < at ? 'done' : index === at ? 'current' : 'todo' };
  });
}

type Seen = Pick<Look, 'operation' | 'decision'>;

function rowOf(machine: MachineObservation, seen: Seen): Row {
  const cells = Object.fromEntries(COLUMNS.map((column) => [column, cellOf(machine, seen, column)]));
  return { machine: machine.name, role: machine.role, cells: cells as Record<Column, Cell> };
}

function cellOf(machine: MachineObservation, { operation, decision }: Seen, column: Column): Cell {
  const { status } = operation;
  const wanted = CONFIG_STAGES.indexOf(column);
  const current = CONFIG_STAGES.indexOf(configStageOf(status.stage));
  if (wanted < current || status.stage === 'Done') return 'done';
  if (wanted > current) return 'todo';
  // AwaitingCredentials and Finalizing apply no CA config, so show the stage before (Accepting, Dropping) as done.
  if (status.stage !== column && machine.talos.known) return 'done';
  const { etcdRebooting, etcdDraining } = status.caRotation;
  if (etcdRebooting === machine.name) return 'rebooting';
  if (etcdDraining === machine.name) return 'draining';
  if (!machine.talos.known) return 'unknown';
  return standsAt(machine.talos.value.standing, { status, column, machine, reason: decision.reason });
}

interface Asked {
  readonly status: TalosOperation['status'];
  readonly column: Column;
  readonly machine: MachineObservation;
  readonly reason: Reason;
}

/** The status reasons that occur only after every node has received the stage's config and has been verified. */
const AFTER_PASS: ReadonlySet<Reason> = new Set<Reason>([
  'RollingControlPlanes',
  'AwaitingStorage',
  'EvacuatingStorage',
  'ReadmittingStorage',
  'EvacuationHookRefused',
  'CordoningControlPlane',
  'DrainingControlPlane',
  'RebootingEtcd',
  'RebootOverdue',
  'StageProved',
  'SettlingAggregator',
  'AwaitingCredentials',
  'PublishingRootCA',
  'RestartingWorkloads',
  'ResettingAuthentication',
  'ProvingRefusal',
  'OldCredentialAccepted',
]);

function standsAt(
  standing: Extract<MachineObservation['talos'], { known: true }>['value']['standing'],
  { status, column, machine, reason }: Asked,
): Cell {
  const { targets, applied, etcdRestarted } = status.caRotation;
  const wanted = CONFIG_STAGES.indexOf(column);
  for (const target of targets) {
    const found = standing[target];
    if (found.stage === 'Foreign') return 'foreign';
    if (found.stage !== 'NotConcerned' && CONFIG_STAGES.indexOf(found.stage) < wanted) return 'todo';
  }
  if (rebootNeed({ cas: descriptorsOf(targets) }, machine, column) !== 'none')
    return etcdRestarted.includes(machine.name) ? 'done' : 'told';
  // Nodes get the config and are verified one at a time, so only the most recent one can still be unverified.
  return applied.at(-1)?.machine === machine.name && !AFTER_PASS.has(reason) ? 'told' : 'done';
}
