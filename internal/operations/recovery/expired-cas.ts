import type { CaTarget, OperationSpec } from '../../../api/v1alpha1/index.ts';
import { bundleFingerprint, caOf } from '../../../pkg/bundle/index.ts';
import { newCa } from '../../engine/act/store.ts';
import { expiryText } from '../../engine/expired-cas.ts';
import { controlPlanes } from '../../rotation/context.ts';
import { whyUnknown } from '../../rotation/gates/every-machine-known.ts';
import { nothingStaged } from '../../rotation/gates/nothing-staged.ts';
import type { Change } from '../../rotation/history/changes.ts';
import { secretObjection, whyUnrepairable } from '../../rotation/repair/objections.ts';
import { contextOf } from '../../rotation/tracks.ts';
import { keepChanges } from '../../store/changes.ts';
import type { ConfigPorts } from './inspect.ts';
import { type ApplyPlan, type ApplyRequest, planConfigApply, refused } from './plan-repair.ts';

const OPERATION = 'expired-ca';

/**
 * Reads the control planes of a cluster whose CA has expired. Changes nothing.
 * Errors: `refused` if a repair could not follow the replacement, as when the nodes have another CA than the bundle.
 */
export async function planReplacement(ports: ConfigPorts, request: ApplyRequest): Promise<ApplyPlan> {
  const plan = await planConfigApply(ports, request);
  const context = contextOf(plan.observation);
  const unread = controlPlanes(context).map(whyUnknown).find(Boolean);
  const problem = unread?.message ?? whyUnrepairable(context) ?? nothingStaged(context)?.message;
  if (problem !== undefined) throw refused(problem);
  const objection = secretObjection(context);
  if (objection !== undefined) throw refused(objection.problem, objection.advice);
  return plan;
}

/**
 * Puts new CAs into the bundle, and revokes the expired ones. A rotation needs a healthy cluster in every stage, so a
 * repair brings them to the nodes instead, without an overlap. The caller holds the cluster's lock.
 */
export async function replaceInBundle(
  { store, clock }: ConfigPorts,
  targets: readonly CaTarget[],
  previousBundle: OperationSpec['previousBundle'],
): Promise<void> {
  const state = await store.readState();
  const now = clock.now();
  const old = targets.map((target) => ({ target, certificate: caOf(state.bundle, target).certificate }));
  const fresh = await Promise.all(
    old.map(async ({ target, certificate }) => [target, await newCa(target, now, certificate)] as const),
  );
  const at = new Date(now).toISOString();
  const changes = fresh.map(([target, { certificate }]): Change => {
    const from = caOf(state.bundle, target).certificate.fingerprint;
    return { target, from, to: certificate.fingerprint, outcome: 'begun', operation: OPERATION, startedAt: at };
  });
  // Recorded first, because a repair replaces only the CAs that are known to be older.
  await keepChanges(store, changes);
  await store.replaceBundle(bundleFingerprint(state.bundle), Object.fromEntries(fresh));
  await keepChanges(
    store,
    changes.map((each) => ({ ...each, outcome: 'replaced', completedAt: at })),
  );
  await store.settlePrevious(previousBundle);
  await store.appendAudit({
    time: at,
    operation: OPERATION,
    stage: 'Pending',
    effect: 'replace-bundle',
    phase: 'after',
    outcome: 'ok',
    message: `replaced ${targets.join(', ')} in the bundle: ${expiryText(state, targets)}`,
  });
}
