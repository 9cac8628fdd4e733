import {
  type CaTarget,
  type OperationSpec,
  type TalosOperation,
  targetsOfOperation,
} from '../../../api/v1alpha1/index.ts';
import { bundleFingerprint, caOf } from '../../../pkg/bundle/index.ts';
import { newCa } from '../../engine/act/store.ts';
import { EXPIRED_CA, expiredCas, expiryText } from '../../engine/expired-cas.ts';
import type { SecretChange } from '../../rotation/history/changes.ts';
import { isLeakResponse } from '../../rotation/queue.ts';
import { keepChanges } from '../../store/changes.ts';
import type { Asking } from '../admission/facts.ts';
import { checkAdmitted } from '../admission/ways-out.ts';
import { OperationError } from '../error.ts';
import { draftOperation, operationUnderWay } from '../operations.ts';
import { type RotationRequest, specOf } from '../request.ts';
import type { ApplyRequest } from './draft-repair.ts';
import type { ConfigPorts } from './inspect.ts';
import { type ApplyPlan, planConfigApply, type RepairPorts } from './plan-repair.ts';
import { applyConfigs, type RepairRun } from './run-repair.ts';

/** The replacement of expired CAs, as planned. */
export interface Replacement {
  readonly targets: readonly CaTarget[];
  /** For example `the etcd CA expired at 2027-01-10T00:00:00.000Z`. */
  readonly cause: string;
  readonly repair: ApplyRequest;
  readonly previousBundle: OperationSpec['previousBundle'];
  /** The operation during which the CA expired. It continues afterwards. */
  readonly interrupts: TalosOperation | undefined;
}

/**
 * Plans the replacement of an expired Kubernetes or etcd CA. `undefined` if neither has expired. `hasSource` says that
 * `--to` was given, since the request does not include it yet. Errors: `refused` unless the request is for exactly the
 * expired CAs.
 */
export async function replacementFor(
  cluster: Asking,
  request: RotationRequest,
  hasSource: boolean,
): Promise<Replacement | undefined> {
  const state = await cluster.store.readState();
  const targets = expiredCas(state, cluster.clock.now());
  if (targets.length === 0) return undefined;
  const operation = draftOperation(specOf(request), cluster.clock.now());
  const asked = targetsOfOperation(operation);
  const isSame = asked.length === targets.length && targets.every((target) => asked.includes(target));
  if (!isSame || isLeakResponse(operation) || hasSource) await checkAdmitted({ kind: 'rotate', operation }, cluster);
  const underWay = await operationUnderWay(cluster.store);
  const interrupts = underWay?.status.stage === 'Pending' ? undefined : underWay;
  const { excludeNodes = interrupts?.spec.excludeNodes, previousBundle } = operation.spec;
  const spec = { ...(excludeNodes && { excludeNodes }), repair: { skipReboots: false } };
  const repair = { trustRetiredCa: false, spec, approved: request.approveNodes };
  return { targets, cause: expiryText(state, targets), repair, previousBundle, interrupts };
}

/** Plans the repair that replaces expired CAs. Changes nothing. Errors: `refused` unless it passes admission. */
export async function planReplacement(ports: RepairPorts, { repair }: Replacement): Promise<ApplyPlan> {
  const plan = await planConfigApply(ports, repair, 'replace-expired');
  if (plan.blocked !== undefined) throw plan.blocked;
  return plan;
}

/**
 * Replaces the CAs in the bundle, and then on the nodes. The caller holds the cluster's lock.
 *
 * @returns false if the repair was aborted
 */
export async function replaceExpiredCas(
  ports: Required<Pick<RepairPorts, 'commandText'>> & RepairPorts,
  { targets, repair, previousBundle }: Replacement,
  run: RepairRun & { readonly say: (line: string) => void },
): Promise<boolean> {
  await replaceInBundle(ports, targets, previousBundle);
  const resume = ports.commandText(['config', 'apply']);
  run.say(`The bundle has the new CA. If this command is interrupted, finish with: ${resume}`);
  const plan = await planConfigApply(ports, repair);
  if (plan.blocked !== undefined) {
    const problem = `cannot bring the new CA to the nodes: ${plan.blocked.message}`;
    throw new OperationError('unreachable', problem, `Fix the cause, then run: ${resume}`);
  }
  return (await applyConfigs(ports, repair, plan, run)) !== undefined;
}

/**
 * Puts new CAs into the bundle, and revokes the expired ones. A rotation needs a healthy cluster in every stage, so a
 * repair brings them to the nodes instead, without an overlap.
 */
async function replaceInBundle(
  { store, clock }: ConfigPorts,
  targets: readonly CaTarget[],
  previousBundle: OperationSpec['previousBundle'],
): Promise<void> {
  const state = await store.readState();
  const now = clock.now();
  const old = targets.map((target) => ({ target, certificate: caOf(state.bundle, target).certificate }));
  const fresh = await Promise.all(
    old.map(async ({ target }) => [target, await newCa(target, now, caOf(state.bundle, target))] as const),
  );
  const at = new Date(now).toISOString();
  const changes = fresh.map(([target, { certificate }]): SecretChange => {
    const from = caOf(state.bundle, target).certificate.fingerprint;
    return { target, from, to: certificate.fingerprint, outcome: 'begun', operation: EXPIRED_CA, startedAt: at };
  });
  // Record the change in the history first, because a repair replaces only CAs that the history shows to be older.
  await keepChanges(store, changes);
  await store.replaceBundle(bundleFingerprint(state.bundle), Object.fromEntries(fresh));
  await keepChanges(
    store,
    changes.map((each) => ({ ...each, outcome: 'replaced', completedAt: at })),
  );
  await store.settlePrevious(previousBundle);
  await store.appendAudit({
    time: at,
    operation: EXPIRED_CA,
    stage: 'Pending',
    effect: 'replace-bundle',
    phase: 'after',
    outcome: 'ok',
    message: `replaced ${targets.join(', ')} in the bundle: ${expiryText(state, targets)}`,
  });
}
