import {
  adviceText,
  type OperationSpec,
  type Remedies,
  type TalosOperation,
  type Target,
  targetsOfOperation,
} from '../../../api/v1alpha1/index.ts';
import type { SecretsBundle } from '../../../pkg/bundle/index.ts';
import { withoutRecords } from '../../rotation/behind.ts';
import { targetsOf } from '../../rotation/ca/needs.ts';
import type { Blocker } from '../../rotation/decision.ts';
import { passesByItself } from '../../rotation/hold.ts';
import { newerTalosWarnings } from '../../rotation/newer-talos/warnings.ts';
import { notes, ranked } from '../../rotation/notes.ts';
import type { Observation } from '../../rotation/observation.ts';
import { type Plan, planFor } from '../../rotation/plan.ts';
import { type RefusedTarget, refusedTargets, startBlocker } from '../../rotation/refused-targets.ts';
import { remediesFor } from '../../rotation/remedies/index.ts';
import { sourceNotes } from '../../rotation/source/plan.ts';
import { keyContextOf } from '../../rotation/tracks.ts';
import type { StaleWorkload } from '../../rotation/workloads/model.ts';
import { readBackups } from '../../store/backup-catalog.ts';
import { deadTokens } from '../admission/dead-tokens.ts';
import type { ClusterContext } from '../cluster-view.ts';
import { OperationError } from '../error.ts';
import { retryHandoff } from '../handoff/retry.ts';
import { storageFindings } from '../keys/plan-storage.ts';
import { draftOperation, operationUnderWay } from '../operations.ts';
import { withoutSharedKey } from '../policy/leak.ts';
import { endingOf, openResponse, secondLeakAdvice } from '../recovery/escalate.ts';
import { outdatedRefusal } from '../recovery/outdated-store.ts';
import { type RotationRequest, settingsOf, specOf } from '../request.ts';
import { workloadNotes } from '../workloads/plan.ts';
import { backupNote } from './backup-note.ts';
import { drainWarnings } from './drain-warnings.ts';
import { expiryWarnings } from './expiry-warnings.ts';
import { SLOW_BOOT_WARNING } from './hardware-warnings.ts';
import { dependentsOf, type PodsToRestart } from './in-cluster.ts';
import { measuredDurations } from './measured.ts';
import { policyNotes } from './policy-notes.ts';
import { reachabilityNotes } from './reachability.ts';
import { blockerOfStart } from './rehearse.ts';
import { replacedNotes } from './replaced-notes.ts';

/** A planned rotation. `startOperation` takes it as it is. */
export interface RotationPlan {
  /** After a leak, it lists the nodes that the plan shows. */
  readonly spec: OperationSpec;
  readonly value: Plan & {
    /** The targets that this cluster cannot rotate. */
    readonly refused: readonly RefusedTarget[];
    /** When Ichor last backed up etcd. */
    readonly lastBackupAt: string | null;
  };
  /** Why the rotation cannot start now. `possible` holds the targets that could be rotated without the others. */
  readonly blocked:
    | {
        readonly message: string;
        readonly advice: string;
        readonly remedies: Remedies;
        readonly possible?: readonly Target[];
      }
    | undefined;
  readonly observation: Observation;
  /** After a leak, the operation that ends before this one starts. */
  readonly ahead?: TalosOperation | undefined;
  /** The bundle to rotate to. It holds secrets. */
  readonly source?: SecretsBundle | undefined;
  /** The pods that have loaded the current Kubernetes CA. */
  readonly podsToRestart: readonly PodsToRestart[];
  /** The workloads that hold the current Kubernetes CA or a token of the current key. */
  readonly workloads: readonly StaleWorkload[];
}

/** Plans a rotation from one observation, and rehearses its start. Changes nothing. */
export async function planRotation(
  cluster: ClusterContext & { readonly signal?: AbortSignal; readonly say?: (line: string) => void },
  asked: RotationRequest,
): Promise<RotationPlan> {
  const { store, view, say } = cluster;
  const request = await withoutSharedKey(store, asked);
  const ahead = request.rotation?.compromised ? await operationUnderWay(store) : undefined;
  if (ahead === undefined) return planIfCurrent(cluster, request, await observeForPlan(cluster, request), true);

  const { name } = ahead.metadata;
  const onWaiting = (error: Error): void =>
    say?.(`waiting for an API server, which ${name} may have restarted: ${error.message}`);
  await retryHandoff(() => view.controlPlanes(), { ...cluster, onWaiting });
  const observation = withoutRecords(await observeForPlan(cluster, request), ahead.status.stage !== 'Pending');
  const plan = await planIfCurrent(cluster, request, observation, false);
  const response = await openResponse(store);
  if (response !== undefined) return { ...plan, blocked: alreadyResponding(response) };
  const { text } = await endingOf(view, ahead);
  const warning = `${name} is in progress, and any new secret of it counts as leaked. ${text} The health of the nodes is checked after that.`;
  return { ...plan, ahead, value: { ...plan.value, notes: [...notes('risk', warning), ...plan.value.notes] } };
}

/** An outdated store changes nothing, whichever secrets it is asked to rotate. */
async function planIfCurrent(
  cluster: ClusterContext,
  request: RotationRequest,
  observation: Observation,
  isAlone: boolean,
): Promise<RotationPlan> {
  const { operation, machines } = observation;
  const outdated = await outdatedRefusal(cluster, machines, operation);
  const plan = await planFrom(cluster, request, observation, isAlone && outdated === undefined);
  const found = outdated ?? (plan.blocked ? undefined : await deadTokens(cluster.view, operation, machines));
  if (found === undefined) return plan;
  const { message, advice = '' } = found;
  return { ...plan, blocked: { message, advice, remedies: [{ action: 'fix', description: advice }] } };
}

/** Unless the operation `isAlone`, the checks that read the store's records or etcd wait for its start. */
async function planFrom(
  cluster: ClusterContext,
  request: RotationRequest,
  observation: Observation,
  isAlone: boolean,
): Promise<RotationPlan> {
  const { store, view, clock } = cluster;
  const settings = settingsOf(request);
  const { machines, operation } = observation;
  const { spec } = operation;
  const measured = measuredDurations((await store.readAudit()).entries);
  const plan = planFor(observation, settings, measured);
  const early = startBlocker(observation, settings);

  const keys = plan.keys && { plan: plan.keys, context: keyContextOf(observation, settings) };
  const storage =
    keys && isAlone && (!early || keys.plan.refusal)
      ? await storageFindings(cluster, keys.context, keys.plan)
      : undefined;
  const [dependents, routes] = await Promise.all([
    dependentsOf(view, observation, plan.targets),
    reachabilityNotes(view, observation),
  ]);
  const tokens = keys?.context.observation.tokens;
  const listed = [
    tokens?.known ? tokens.value.holders : undefined,
    dependents.pods?.map((each) => ({ ...each, pods: each.pods.length })),
  ].filter((each) => each !== undefined);
  const workloads = [...new Map(listed.flat().map((each) => [each.owner, each])).values()];

  // Only installed nodes hide STATE; containers boot in seconds.
  const isMetal = machines.some(({ talos }) => talos.known && talos.value.hidesState);
  const reboots = plan.reboots.atMost > 0;
  const { bundle } = await store.readState();
  const lastBackupAt = (await readBackups(store)).at(-1)?.takenAt ?? null;
  const found = [
    ...backupNote(plan, lastBackupAt, clock.now()),
    ...notes('risk', ...expiryWarnings(bundle, clock.now())),
    ...replacedNotes(bundle, plan.targets, request.source),
    ...sourceNotes(
      observation,
      (dependents.pods ?? []).map(({ owner }) => owner),
    ),
    ...(await policyNotes(store, operation)),
    ...plan.notes,
    ...notes('risk', ...newerTalosWarnings(observation), ...(storage?.warnings ?? [])),
    ...notes('risk', ...(reboots ? await drainWarnings(view, observation) : [])),
    ...(listed.length > 0
      ? await workloadNotes(view, spec, plan.targets.includes('kubernetes'), workloads, clock.now())
      : []),
    ...dependents.notes,
    ...routes,
    ...notes('check', isMetal && reboots && measured.rebootMs === undefined && SLOW_BOOT_WARNING),
  ];

  const refused = early === undefined ? [] : refusedTargets(observation, settings);
  const problem = storage?.problem;
  const nodes = plan.nodes.map(({ name, address }) => ({ name, address }));
  const planned = plan.compromised ? { ...spec, rotation: { ...spec.rotation, nodes } } : spec;
  const start = { operation: { ...operation, spec: planned }, source: request.source, settings };
  const blocker =
    problem ?? early ?? (isAlone ? (plan.ca?.blocker ?? (await blockerOfStart(cluster, start))) : undefined);
  return {
    spec: planned,
    value: {
      ...plan,
      ...(plan.keys && problem && { keys: { ...plan.keys, refusal: problem } }),
      notes: ranked(found),
      refused,
      lastBackupAt,
    },
    blocked: blocker && refusal(blocker, observation, plan.targets, problem ? [] : refused),
    observation,
    source: request.source,
    podsToRestart: dependents.pods ?? [],
    workloads,
  };
}

function alreadyResponding(response: TalosOperation): RotationPlan['blocked'] {
  const advice = secondLeakAdvice(response);
  const message = `operation ${response.metadata.name} is already responding to a leak`;
  return { message, advice, remedies: [{ action: 'fix', description: advice }] };
}

/** One late answer is no reason to refuse, so a blocker that may pass by itself is checked twice. */
async function observeForPlan({ view, clock }: ClusterContext, request: RotationRequest): Promise<Observation> {
  // Fails with the cause if no control plane answers. rotate-ca was released with a refusal for that.
  if (request.command !== 'rotate-ca') await view.controlPlanes();
  const operation = draftOperation(specOf(request), clock.now());
  const first = await view.observe(operation, request.source);
  const blocker = startBlocker(first, settingsOf(request));
  const observation =
    blocker !== undefined && passesByItself(blocker) ? await view.observe(operation, request.source) : first;
  return request.command === 'rotate-ca' ? withRecordedTargets(observation, request) : observation;
}

/** The record of a deleted operation sets the targets, because nodes may already use its CAs. Errors: `refused`. */
function withRecordedTargets(observation: Observation, request: RotationRequest): Observation {
  const { operation } = observation;
  const targets = targetsOf(observation);
  const asked = targetsOfOperation(operation).join(', ');
  if (request.targets !== undefined && targets.join(', ') !== asked) {
    throw new OperationError(
      'refused',
      `rotation.yaml holds an unfinished rotation of ${targets.join(', ')}, but you requested ${asked}`,
      'Nodes may already use its CAs. Finish that rotation first: ichor cluster rotate-ca without --ca.',
    );
  }
  return { ...observation, operation: { ...operation, spec: specOf({ ...request, targets }) } };
}

/** These stop only some targets, but are no limits of the cluster. The user mends the cause and keeps the targets. */
const NO_LIMITS: readonly Blocker['reason'][] = [
  'BundleMismatch',
  'MachineUnknown',
  'NodeNotApproved',
  'SourceRefused',
];

function refusal(
  blocker: Blocker,
  observation: Observation,
  targets: readonly Target[],
  refused: readonly RefusedTarget[],
): RotationPlan['blocked'] {
  const possible = targets.filter((target) => !refused.some((each) => each.target === target));
  if (refused.length === 0 || possible.length === 0 || NO_LIMITS.includes(blocker.reason)) {
    const remedies = remediesFor(blocker, observation);
    return { message: blocker.message, advice: adviceText({ ...blocker, remedies }), remedies };
  }
  const causes = [...Map.groupBy(refused, ({ message }) => message)].map(
    ([message, group]) => `${group.map(({ target }) => target).join(', ')}: ${message}`,
  );
  // Unlike a Talos version, the number of control planes is quickly changed.
  const cures = refused
    .filter(({ reason }) => reason === 'ClusterTransitioning')
    .slice(0, 1)
    .flatMap((each) => remediesFor(each, observation));
  return {
    message: `this cluster cannot rotate ${causes.join('; ')}`,
    advice: [
      'Nothing was changed.',
      ...cures.map(({ description }) => description),
      `To rotate the other secrets, use --only ${possible.join(',')}`,
    ].join(' '),
    remedies: [{ action: 'fix', description: `Rotate only the other secrets: ${possible.join(', ')}.` }, ...cures],
    possible,
  };
}
