import {
  type CaTarget,
  type OperationSpec,
  type TalosOperation,
  targetsOfOperation,
} from '../../../api/v1alpha1/index.ts';
import { bundleFingerprint, caOf } from '../../../pkg/bundle/index.ts';
import { MEMBER } from '../../../pkg/talos/index.ts';
import { newCa } from '../../engine/act/store.ts';
import { EXPIRED_CA, expiredCas, expiryText } from '../../engine/expired-cas.ts';
import { createIdentities } from '../../engine/identities.ts';
import { makesStrongerCas, strongerCasLine } from '../../rotation/ca/key-types.ts';
import type { SecretChange } from '../../rotation/history/changes.ts';
import type { Observation } from '../../rotation/observation.ts';
import { isLeakResponse } from '../../rotation/queue.ts';
import { keepChanges } from '../../store/changes.ts';
import type { Asking } from '../admission/facts.ts';
import { checkAdmitted } from '../admission/ways-out.ts';
import { createClusterView } from '../cluster-view.ts';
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

/** The repair that replaces expired CAs. */
export interface ReplacementPlan extends ApplyPlan {
  /** Says which of the new CAs get another type of key, if any does. */
  readonly keyTypes: string | undefined;
}

/** Plans the repair that replaces expired CAs. Changes nothing. Errors: `refused` unless it passes admission. */
export async function planReplacement(ports: RepairPorts, { repair, targets }: Replacement): Promise<ReplacementPlan> {
  const plan = await planConfigApply(ports, repair, 'replace-expired');
  if (plan.blocked !== undefined) throw plan.blocked;
  const isStronger = makesStrongerCas(plan.observation, await discoveredVersions(ports, plan.observation));
  const { bundle } = await ports.store.readState();
  return { ...plan, keyTypes: isStronger ? strongerCasLine((target) => caOf(bundle, target), targets) : undefined };
}

/**
 * The Talos version of each member in discovery, because an expired CA keeps Kubernetes from listing the nodes. Empty
 * if a control plane cannot say, or a member names no version.
 */
async function discoveredVersions(ports: RepairPorts, { machines }: Observation): Promise<string[]> {
  using view = createClusterView(ports);
  view.session.use(await createIdentities(ports.clock).talos(await ports.store.readState(), false));
  const planes = machines.filter(({ role }) => role === 'controlplane');
  const asked = planes.map((plane) => view.session.talos(plane, (client) => client.list(MEMBER)));
  const members = (await Promise.all(asked).catch(() => [])).flat();
  const systems = new Map(members.map(({ metadata, spec }) => [metadata.id, spec.operatingSystem]));
  const versions = [...systems.values()].flatMap((system) => /\((v\d[^)]*)\)/.exec(system)?.[1] ?? []);
  return versions.length === systems.size ? versions : [];
}

/**
 * Replaces the CAs in the bundle, and then on the nodes. The caller holds the cluster's lock.
 *
 * @returns false if the repair was aborted
 */
export async function replaceExpiredCas(
  ports: Required<Pick<RepairPorts, 'commandText'>> & RepairPorts,
  { targets, repair, previousBundle }: Replacement,
  planned: ReplacementPlan,
  run: RepairRun & { readonly say: (line: string) => void },
): Promise<boolean> {
  await replaceInBundle(ports, targets, previousBundle, planned.keyTypes !== undefined);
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
  isStronger: boolean,
): Promise<void> {
  const state = await store.readState();
  const now = clock.now();
  const old = targets.map((target) => ({ target, certificate: caOf(state.bundle, target).certificate }));
  const fresh = await Promise.all(
    old.map(async ({ target }) => [target, await newCa(target, now, caOf(state.bundle, target), isStronger)] as const),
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
