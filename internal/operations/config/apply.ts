import { KEY_TARGETS } from '../../../api/v1alpha1/index.ts';
import { createRepairer } from '../../engine/repair/repairer.ts';
import { type RepairRun, runRepair } from '../../engine/repair/run.ts';
import { isKnown } from '../../rotation/context.ts';
import { decideRepair } from '../../rotation/repair/decide.ts';
import { needingReboot } from '../../rotation/repair/drift.ts';
import { foreignClaim } from '../claim.ts';
import { createClusterView } from '../cluster-view.ts';
import { OperationError } from '../error.ts';
import { hasUnfinishedRotation } from '../operations.ts';
import { type ConfigPorts, type DriftReport, inspectDrift, repairOperation } from './inspect.ts';
import { joinObjection } from './join-objection.ts';

/** The user's choices for `ichor config apply`. */
export interface ApplyRequest {
  /** Allows sending the current keys to nodes that authenticate with a retired Talos CA. */
  readonly trustRetiredCa: boolean;
  readonly skipReboots: boolean;
}

/** What a repair would do. */
export interface ApplyPlan extends DriftReport {
  /** The first step; absent if there is nothing to do. */
  readonly next: string | undefined;
  /** Why it cannot start. */
  readonly blocked: OperationError | undefined;
}

/** Finds the drift and checks that it can be repaired. Changes nothing. Errors: `refused` during a rotation. */
export async function planConfigApply(ports: ConfigPorts, request: ApplyRequest, owner: string): Promise<ApplyPlan> {
  if (await hasUnfinishedRotation(ports.store)) {
    throw new OperationError('refused', 'a rotation is in progress', 'Finish it or abandon it first.');
  }
  const elsewhere = await rotationElsewhere(ports, owner);
  if (elsewhere !== undefined) throw new OperationError('refused', elsewhere, 'Nothing was changed.');
  const report = await inspectDrift(ports);
  const { record, observation } = report.input;
  const decision = decideRepair({ ...report.input, skipReboots: request.skipReboots });
  const isResumed =
    record.reboot !== undefined ||
    observation.machines.filter(isKnown).some(({ talos }) => talos.value.bootId in record.sent);
  const isBlocked = decision.kind === 'refuse' || (decision.kind === 'wait' && !isResumed);
  return {
    ...report,
    next: decision.kind === 'done' ? undefined : decision.message,
    blocked: isBlocked
      ? new OperationError('refused', decision.message, 'Nothing was changed.')
      : (objection(report, request) ?? (await joinObjection(ports.store, observation.machines, report.secrets.drift))),
  };
}

async function rotationElsewhere(ports: ConfigPorts, owner: string): Promise<string | undefined> {
  using view = createClusterView(ports);
  try {
    return await view.session.anyKube(await view.controlPlanes(), (client) =>
      foreignClaim(client, owner, ports.clock.now()),
    );
  } catch {
    // The repair may be what brings the Kubernetes API back.
    return undefined;
  }
}

function objection({ secrets, onRetiredCa }: DriftReport, request: ApplyRequest): OperationError | undefined {
  const [unread] = secrets.unread;
  if (unread !== undefined) return new OperationError('refused', unread.join(': '), 'Nothing was changed.');
  const keys = secrets.drift.filter(({ target }) => KEY_TARGETS.some((key) => key === target));
  if (keys.length > 0) {
    return new OperationError(
      'refused',
      keys.map(({ line }) => line).join('; '),
      'config apply does not restore these keys. Regenerate the config from the current bundle and apply it with talosctl. ' +
        'Secrets that this node wrote with another encryption key still need that key.',
    );
  }
  if (onRetiredCa.length === 0 || request.trustRetiredCa) return undefined;
  return new OperationError(
    'refused',
    `only a retired Talos CA authenticates ${onRetiredCa.join(', ')}`,
    "Anyone with that CA's key could pose as such a node and receive the current keys. If the key leaked, reset the node. " +
      'Otherwise use --trust-retired-ca. Nothing was changed.',
  );
}

/**
 * Brings the nodes back to the bundle. The caller holds the cluster's lock, and has a plan that is not blocked.
 *
 * @returns the control planes whose reboot was skipped
 */
export async function applyConfigs(
  ports: ConfigPorts,
  request: ApplyRequest,
  run: Omit<RepairRun, 'ports'>,
): Promise<string[]> {
  const retired = request.trustRetiredCa ? await ports.store.readArchive() : [];
  const operation = repairOperation(ports.clock.now());
  using repairer = createRepairer({ ports, operation, retired, skipReboots: request.skipReboots });
  const { last, blocked } = await runRepair(repairer, { ...run, ports });
  if (blocked === undefined) return needingReboot(last).map(({ name }) => name);
  throw new OperationError(
    'unreachable',
    `cannot continue: ${blocked}`,
    'Fix the cause, then run the same command to resume.',
  );
}
