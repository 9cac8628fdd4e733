import { isRepair, type Reason, ROTATION_FINALIZER, type TalosOperation } from '../../../api/v1alpha1/index.ts';
import type { Clock } from '../../../pkg/clock/index.ts';
import type { Reconciled } from '../../engine/index.ts';
import { DEFAULT_SETTINGS } from '../../rotation/context.ts';
import type { Observation } from '../../rotation/observation.ts';
import { needingReboot } from '../../rotation/repair/drift.ts';
import { repairOf } from '../../rotation/repair/model.ts';
import { createSilentLogger } from '../../telemetry/index.ts';
import { ownerOf } from '../claim.ts';
import { OperationError } from '../error.ts';
import { changeSpec } from '../operations.ts';
import { driveOperation, unreleasedText } from '../run.ts';
import { startOperation } from '../start.ts';
import { rotationToCurrentKey } from './current-key.ts';
import type { ApplyRequest } from './draft-repair.ts';
import type { ConfigPorts } from './inspect.ts';
import type { ApplyPlan } from './plan-repair.ts';

/** How a repair is run. The name and annotations are for a new operation. */
export interface RepairRun {
  readonly nameOf: (kind: 'repair' | 'rekey') => string;
  readonly annotations: Readonly<Record<string, string>>;
  readonly signal: AbortSignal;
  /** When a person confirmed the run on a terminal, if one did. */
  readonly confirmedAt?: number | undefined;
  readonly say?: (line: string) => void;
  readonly show: (reconciled: Reconciled) => void;
}

/**
 * Starts or resumes a repair, and then the move to the current encryption key if that is needed. Both run in this
 * process. The caller holds the cluster's lock, and has a plan that is not blocked.
 *
 * @returns the control planes whose reboot was skipped, or `undefined` if an operation was aborted
 */
export async function applyConfigs(
  ports: ConfigPorts,
  request: ApplyRequest,
  plan: ApplyPlan,
  run: RepairRun,
): Promise<string[] | undefined> {
  const observation = plan.repairs ? await repair(ports, request, plan, run) : plan.observation;
  if (observation === undefined) return undefined;
  const skipped = needingReboot({ observation }).map(({ name }) => name);
  const resumed = plan.repairs ? undefined : plan.underWay;
  if (resumed === undefined && !repairOf({ observation }).withOldKeys?.length) return skipped;
  const start = async (): Promise<TalosOperation> =>
    startOperation(
      ports.store,
      { spec: await rotationToCurrentKey(ports), blocked: undefined },
      run.nameOf('rekey'),
      run.annotations,
    );
  return (await drive(ports, resumed ?? (await start()), run)) && skipped;
}

async function repair(
  ports: ConfigPorts,
  request: ApplyRequest,
  { underWay, spec }: ApplyPlan,
  run: RepairRun,
): Promise<Observation | undefined> {
  const { store } = ports;
  const retired = request.trustRetiredCa ? await store.readArchive() : [];
  const { repair: settings, excludeNodes } = spec;
  const operation = await (underWay
    ? changeSpec(
        store,
        underWay.metadata.name,
        {
          ...request.spec,
          repair: settings,
          ...(excludeNodes && { excludeNodes }),
        },
        run.confirmedAt,
      )
    : store.createOperation({
        name: run.nameOf('repair'),
        annotations: run.annotations,
        spec,
        finalizers: [ROTATION_FINALIZER],
      }));
  return drive({ ...ports, retired }, operation, run);
}

/** Runs an operation to its end, and returns the last observation. `undefined` if it was aborted. */
async function drive(
  ports: ConfigPorts,
  { metadata, spec }: TalosOperation,
  { signal, show, say }: RepairRun,
): Promise<Observation | undefined> {
  const { store, clock } = ports;
  const owner = await ownerOf(store);
  const isStuck = watchProgress(clock);
  function onLook(reconciled: Reconciled): boolean {
    show(reconciled);
    return reconciled.decision.reason === 'RepairRefused' || isStuck(reconciled);
  }
  const { end, operation, observation } = await driveOperation(
    { ports, settings: DEFAULT_SETTINGS, log: createSilentLogger(), owner, signal, onLook, ...(say && { say }) },
    metadata.name,
  );
  const left = end === 'detached' && unreleasedText(operation);
  if (left) say?.(left);
  if (end === 'detached') signal.throwIfAborted();
  if (end === 'gone' || operation === undefined || observation === undefined) return undefined;
  if (end === 'done') return observation;
  if (operation.status.stage === 'Pending' && isRepair(spec)) {
    // The repair could not start, because the cluster has changed since the plan. Delete it: no node was touched.
    await store.updateOperation(operation, { finalizers: [] });
    await store.deleteOperation(metadata.name);
    throw new OperationError('refused', operation.status.message, 'Nothing was changed.');
  }
  throw new OperationError(
    'unreachable',
    `cannot continue: ${operation.status.message}`,
    `Fix the cause, then run the same command to resume. To give up, run: ichor operation abort ${metadata.name}`,
  );
}

/** The status reasons that never time out, because the user or the user's hook decides how long they last. */
const OPEN_ENDED: readonly Reason[] = ['PausedByUser', 'EvacuatingStorage', 'ReadmittingStorage'];

/**
 * Detects when an operation has made no progress for as long as a reboot may take. Repeating a step is not progress.
 */
function watchProgress(clock: Clock): (reconciled: Reconciled) => boolean {
  const steps = new Set<string>();
  let progressAt = clock.monotonic();
  return ({ decision: { kind, reason, message }, operation }) => {
    // Include the stage, because a key rotation rewrites the objects twice, and the second pass is progress too.
    const step = `${operation.status.stage} ${message}`;
    // The waits for storage and for a drain have their own deadlines, which can be longer.
    const isPatient =
      OPEN_ENDED.includes(reason) ||
      (kind === 'wait' && (reason === 'AwaitingStorage' || reason === 'DrainingControlPlane'));
    if (isPatient || (kind === 'act' && !steps.has(step))) progressAt = clock.monotonic();
    if (kind === 'act') steps.add(step);
    const { guestStopSeconds = 0 } = operation.status.caRotation;
    return clock.monotonic() - progressAt > DEFAULT_SETTINGS.rebootDeadlineMs + guestStopSeconds * 1_000;
  };
}
