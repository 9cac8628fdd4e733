import {
  adviceText,
  type OperationSpec,
  type Remedies,
  remedyText,
  type TalosOperation,
  type Target,
  targetsOfOperation,
} from '../../../api/v1alpha1/index.ts';
import type { SecretsBundle } from '../../../pkg/bundle/index.ts';
import { caOf, sealingKey } from '../../../pkg/bundle/index.ts';
import { withProxyAdvice } from '../../../pkg/net/index.ts';
import type { StorageFindings } from '../../engine/keys/inspect.ts';
import { sourceOf } from '../../engine/source/bundle.ts';
import { withoutRecords } from '../../rotation/behind.ts';
import { keyTypeNotes } from '../../rotation/ca/key-types.ts';
import { targetsOf } from '../../rotation/ca/needs.ts';
import { plannedReread } from '../../rotation/ca/plan-reread.ts';
import type { Blocker } from '../../rotation/decision.ts';
import { plannedTokenWait } from '../../rotation/keys/plan-tokens.ts';
import { newerTalosWarnings } from '../../rotation/newer-talos/warnings.ts';
import { blocking, notes, ranked } from '../../rotation/notes.ts';
import type { Observation } from '../../rotation/observation.ts';
import { copyNotes, type SecretCopies } from '../../rotation/owner-steps/copies.ts';
import { type Plan, planFor } from '../../rotation/plan.ts';
import { nodesAtRisk, rebootedNodes } from '../../rotation/reboot/losses.ts';
import { type RefusedTarget, refusedTargets, startBlocker } from '../../rotation/refused-targets.ts';
import { sourceNotes } from '../../rotation/source/plan.ts';
import { contextOf, keyContextOf } from '../../rotation/tracks.ts';
import { plannedRestarts, totalOf } from '../../rotation/workloads/estimate.ts';
import type { StaleWorkload } from '../../rotation/workloads/model.ts';
import { plannedHold } from '../../rotation/workloads/switch-hold.ts';
import { readBackups } from '../../store/backup-catalog.ts';
import { admit } from '../admission/admit.ts';
import { type Asking, type Facts, factsOf } from '../admission/facts.ts';
import type { Refusal, Rotate } from '../admission/move.ts';
import { costOfOmitting, limitsText, observeStart, possibleTargets } from '../admission/rotation.ts';
import { ownAdvice, unchangedBy, waysOut } from '../admission/ways-out.ts';
import type { ClientList } from '../clients/list.ts';
import { type PreviewOptions, previewClients } from '../clients/preview.ts';
import { type CopySearch, searchCopies } from '../copies/search.ts';
import { OperationError } from '../error.ts';
import { retryHandoff } from '../handoff/retry.ts';
import { storageFindings } from '../keys/plan-storage.ts';
import { draftOperation, openResponse, operationUnderWay } from '../operations.ts';
import { withoutSharedKey } from '../policy/leak.ts';
import { endingOf } from '../recovery/escalate.ts';
import { type RotationRequest, settingsOf, specOf } from '../request.ts';
import { sourceFileNotes } from '../source/file.ts';
import { readerNotes } from '../stale/bundle-readers.ts';
import { waitNotice } from '../wait-notice.ts';
import { planWorkloads } from '../workloads/plan.ts';
import { backupNote } from './backup-note.ts';
import { drainWarnings } from './drain-warnings.ts';
import { type Estimate, estimateFor, withEstimate } from './estimate.ts';
import { expiryWarnings } from './expiry-warnings.ts';
import { SLOW_BOOT_WARNING } from './hardware-warnings.ts';
import { dependentsOf, type PodsToRestart } from './in-cluster.ts';
import { leakNote } from './leak-note.ts';
import { measuredDurations } from './measured.ts';
import { checkListed } from './outage.ts';
import { policyNotes } from './policy-notes.ts';
import { reachabilityNotes } from './reachability.ts';
import { blockerOfStart } from './rehearse.ts';
import { replacedNotes } from './replaced-notes.ts';

/** A planned rotation. `startOperation` takes it as it is. */
export interface RotationPlan {
  /** The spec of the operation to create. After a leak, it lists the plan's nodes as the approved ones. */
  readonly spec: OperationSpec;
  readonly value: Plan & {
    /** The targets that this cluster cannot rotate. */
    readonly refused: readonly RefusedTarget[];
    /** When Ichor last backed up etcd. */
    readonly lastBackupAt: string | null;
  };
  /** Whether Ichor takes no etcd backup, because the cluster secret could be guessed. */
  readonly isIdentityWeak: boolean;
  /** Why the rotation cannot start now. `possible` holds the targets that could be rotated without the others. */
  readonly blocked:
    | {
        readonly message: string;
        readonly advice: string;
        readonly remedies: Remedies;
        readonly possible?: readonly Target[];
        readonly cause?: Error | undefined;
      }
    | undefined;
  readonly observation: Observation;
  readonly estimate?: Estimate;
  /** After a leak, the operation that ends before this one starts. */
  readonly ahead?: TalosOperation | undefined;
  /** The bundle to rotate to. It holds secrets. */
  readonly source?: SecretsBundle | undefined;
  /** The cluster's Secrets that the rotation makes stale. Absent if it is refused. */
  readonly copies?: SecretCopies | undefined;
  /** The clients that the rotation cuts off, if they were asked for and it concerns any. */
  readonly clients?: ClientList | undefined;
  /** The pods that have loaded the current Kubernetes CA. */
  readonly podsToRestart: readonly PodsToRestart[];
  /** The workloads that hold the current Kubernetes CA or a token of the current key. */
  readonly workloads: readonly StaleWorkload[];
}

/** Asks a plan for the clients in the logs. */
type Preview = Omit<PreviewOptions, 'targets' | 'earlier'>;

/** Plans a rotation from one observation, and asks whether it may start. Changes nothing. */
export async function planRotation(
  cluster: Asking & { readonly signal?: AbortSignal; readonly say?: (line: string) => void },
  asked: RotationRequest,
  preview?: Preview,
): Promise<RotationPlan> {
  const { store, view, say } = cluster;
  const request = await withoutSharedKey(store, asked);
  const facts = factsOf({ ...cluster, settings: settingsOf(request) });
  const ahead = request.rotation?.compromised ? await operationUnderWay(store) : undefined;
  if (ahead === undefined) return planFrom(facts, request, await observeForPlan(facts, request), preview);

  const { name } = ahead.metadata;
  const onWaiting = waitNotice(cluster.clock, (line) => say?.(line), `an API server, which ${name} may have restarted`);
  await retryHandoff(() => view.controlPlanes(), { ...cluster, onWaiting });
  const observation = withoutRecords(await observeForPlan(facts, request), ahead.status.stage !== 'Pending');
  const plan = await planFrom(facts, request, observation, preview);
  if ((await openResponse(store)) !== undefined) return plan;
  const { text } = await endingOf(view, ahead);
  const warning = `${name} is in progress, and any new secret of it counts as leaked. ${text} The health of the nodes is checked after that.`;
  return { ...plan, ahead, value: { ...plan.value, notes: [...notes('risk', warning), ...plan.value.notes] } };
}

async function planFrom(
  facts: Facts,
  request: RotationRequest,
  observation: Observation,
  preview: Preview | undefined,
): Promise<RotationPlan> {
  const { store, settings } = facts;
  const { source } = request;
  const { operation } = observation;
  const { spec } = operation;
  const measured = measuredDurations((await store.readAudit()).entries);
  const plan = planFor(observation, settings, measured);
  const keys = plan.keys && { plan: plan.keys, context: keyContextOf(observation, settings) };
  const nodes = plan.nodes.map(({ name, address }) => ({ name, address }));
  const planned = plan.compromised ? { ...spec, rotation: { ...spec.rotation, nodes } } : spec;

  const search = await searchCopies(facts, plan.targets);
  let storage: StorageFindings | undefined;
  async function trial(found: Blocker | undefined): Promise<Blocker | undefined> {
    if (keys && (!found || keys.plan.refusal))
      storage = await storageFindings(facts, keys.context, keys.plan, search.visit);
    facts.onActivity?.({ doing: 'rehearsing the start' });
    return (
      storage?.problem ??
      found ??
      blockerOfStart(facts, { operation: { ...operation, spec: planned }, source, settings })
    );
  }
  const move = { kind: 'rotate', operation, source, observation, trial } as const;
  const refusal = await admit(move, facts);
  // The link is measured first, because the transfer of the logs would slow it.
  const ofLink = await estimateFor(facts, plan, observation, storage);
  facts.onActivity?.({ doing: 'checking the workloads, the endpoints and the logs' });

  const {
    notes: found,
    lastBackupAt,
    rereadMs,
    drainMs,
    restartTimes,
    tokenWaitMs,
    ...rest
  } = await findingsFor(facts, {
    plan,
    observation,
    measured,
    source,
    storage,
    search: refusal ? undefined : search,
    preview,
  });
  const estimate = {
    ...ofLink,
    rereadMs,
    drainMs,
    restartTimes,
    addedMs: ofLink.addedMs + rereadMs + totalOf(restartTimes) + plan.reboots.atLeast * drainMs,
  };

  const refused = startBlocker(observation, settings) === undefined ? [] : refusedTargets(observation, settings);
  const problem = storage?.problem;
  const keyPlan = plan.keys && { ...plan.keys, tokenWaitMs, ...(problem && { refusal: problem }) };
  return {
    spec: planned,
    estimate,
    value: {
      ...withEstimate({ ...plan, ...(keyPlan && { keys: keyPlan }) }, estimate),
      notes: found,
      refused,
      lastBackupAt,
    },
    isIdentityWeak: sealingKey((await facts.store.readState()).bundle) === undefined,
    blocked: refusal && (await blockedBy(move, refusal, facts)),
    observation,
    source,
    ...rest,
  };
}

/** What a plan would say about a stored operation that is about to start. It does not scan etcd or rehearse. */
export async function findingsAtStart(facts: Facts, operation: TalosOperation): Promise<Findings> {
  const { store, view, settings } = facts;
  const search = await searchCopies(facts, targetsOfOperation(operation));
  const source = operation.spec.rotation?.to && (await sourceOf(store, operation));
  const observation = await view.observe(operation, source);
  const measured = measuredDurations((await store.readAudit()).entries);
  return findingsFor(facts, { plan: planFor(observation, settings, measured), observation, measured, source, search });
}

interface Planned extends Pick<RotationPlan, 'observation' | 'source'> {
  readonly plan: Plan;
  readonly measured: ReturnType<typeof measuredDurations>;
  readonly storage?: StorageFindings | undefined;
  readonly search: CopySearch | undefined;
  readonly preview?: Preview | undefined;
}

type Findings = Pick<RotationPlan, 'copies' | 'clients' | 'podsToRestart' | 'workloads'> &
  Pick<RotationPlan['value'], 'notes' | 'lastBackupAt'> &
  Required<Pick<Estimate, 'rereadMs' | 'drainMs' | 'restartTimes'>> & { readonly tokenWaitMs: number };

/** The notes of a plan, and what Ichor reads for them beyond the observation. */
async function findingsFor(
  { store, view, clock, settings }: Facts,
  { plan, observation, measured, source, storage, search, preview }: Planned,
): Promise<Findings> {
  const { machines, operation } = observation;
  const earlier = preview ? await store.listOperations() : [];
  const [dependents, routes, copies, clients] = await Promise.all([
    dependentsOf(view, observation, plan.targets),
    reachabilityNotes(view, observation),
    search?.finish(),
    preview && previewClients({ view, clock }, observation, { ...preview, targets: plan.targets, earlier }),
  ]);
  const context = contextOf(observation, settings);
  const keys = plan.keys && keyContextOf(observation, settings);
  const tokens = keys?.observation.tokens;
  const listed = [
    tokens?.known ? tokens.value.holders : undefined,
    dependents.pods?.map((each) => ({ ...each, pods: each.pods.length })),
  ].filter((each) => each !== undefined);
  const stale = [...new Map(listed.flat().map((each) => [each.owner, each])).values()];
  const { workloads: surveyed, notes: restarts } =
    listed.length > 0
      ? await planWorkloads(view, observation, plan.targets, stale, dependents.groups, nodesAtRisk(context))
      : { workloads: [], notes: [] };
  const { workloads, notes: holds } = plannedHold(operation, plan.ca?.publishesRootCaBundle === true, surveyed);
  const rounds = plannedRestarts(operation.spec, settings, plan, workloads);
  const tokenWait = keys && plannedTokenWait(keys, workloads);
  const reread = plannedReread(operation, settings, plan.ca, workloads, rounds.times.Accepting);

  // Detect machines that may boot slowly. A hidden STATE partition means Talos is on a disk, not in a container.
  const isMetal = machines.some(({ talos }) => talos.known && talos.value.hidesState);
  const reboots = plan.reboots.atLeast > 0;
  const drains = reboots
    ? await drainWarnings({ session: view.session, store }, observation, rebootedNodes(context))
    : undefined;
  const { bundle } = await store.readState();
  const lastBackupAt = (await readBackups(store)).at(-1)?.takenAt ?? null;
  const storageWarnings = (storage?.warnings ?? []).map((text) =>
    storage?.blocking?.includes(text) ? blocking(text) : text,
  );
  const found = [
    // Admission reports a list of leaks that cannot be read.
    ...(await leakNote({ store, view, clock }, operation, machines).catch(() => [])),
    ...(await readerNotes(store, operation.spec)),
    ...backupNote(plan, lastBackupAt, clock.now()),
    ...notes('risk', ...expiryWarnings(bundle, clock.now())),
    ...replacedNotes(bundle, plan.targets, source),
    ...keyTypeNotes(observation, (target) => caOf(bundle, target), plan.targets),
    ...sourceNotes(
      observation,
      (dependents.pods ?? []).map(({ owner }) => owner),
    ),
    ...(await sourceFileNotes(store, operation.spec, source)),
    ...(await policyNotes(store, operation)),
    ...plan.notes,
    ...notes('risk', ...newerTalosWarnings(observation), ...storageWarnings),
    ...(drains?.notes ?? []),
    ...restarts,
    ...holds,
    ...(tokenWait?.notes ?? []),
    ...rounds.notes,
    ...reread.notes,
    ...dependents.notes,
    ...(copies ? copyNotes(copies) : []),
    ...routes,
    ...notes('check', isMetal && reboots && measured.rebootMs === undefined && SLOW_BOOT_WARNING),
  ];

  return {
    notes: ranked(found),
    lastBackupAt,
    rereadMs: reread.addedMs,
    restartTimes: rounds.times,
    tokenWaitMs: tokenWait?.ms ?? 0,
    drainMs: drains?.drainMs ?? 0,
    copies,
    clients,
    podsToRestart: dependents.pods ?? [],
    workloads,
  };
}

async function observeForPlan(facts: Facts, request: RotationRequest): Promise<Observation> {
  const operation = draftOperation(specOf(request), facts.clock.now());
  await checkListed(facts.view, operation);
  const observation = await observeStart(facts, { operation, source: request.source });
  return request.command === 'rotate-ca' ? withRecordedTargets(facts, observation, request) : observation;
}

/**
 * Takes the targets from the rotation record that a deleted operation left, because nodes may already use its CAs.
 * Errors: `refused` if the user requested other targets.
 */
function withRecordedTargets(facts: Facts, observation: Observation, request: RotationRequest): Observation {
  const { operation } = observation;
  const targets = targetsOf(observation);
  const asked = targetsOfOperation(operation).join(', ');
  if (request.targets !== undefined && targets.join(', ') !== asked) {
    throw new OperationError(
      'refused',
      `rotation.yaml holds an unfinished rotation of ${targets.join(', ')}, but you requested ${asked}`,
      `Nodes may already use its CAs. Finish that rotation first: ${facts.commandText(['cluster', 'rotate-ca'])}`,
    );
  }
  return { ...observation, operation: { ...operation, spec: specOf({ ...request, targets }) } };
}

async function blockedBy(move: Rotate, refusal: Refusal, facts: Facts): Promise<RotationPlan['blocked']> {
  const { reason, message, limits = [] } = refusal;
  const remedies = await waysOut(move, refusal, facts);
  if (limits.length === 0 || remedies[0].action === 'run')
    return {
      message,
      advice: ownAdvice(move, refusal) ?? withProxyAdvice(adviceText({ reason, remedies }, facts.commandText), message),
      remedies,
      ...(refusal.cause && { cause: refusal.cause }),
    };
  const possible = possibleTargets(move.operation, limits);
  // The last remedy leaves out the targets.
  const cures = remedies.slice(0, -1).map((each) => remedyText(each, facts.commandText));
  return {
    message: `this cluster cannot rotate ${limitsText(limits)}`,
    advice: [
      ...cures,
      `To rotate the other secrets, use --only ${possible.join(',')}`,
      ...costOfOmitting(move.operation, limits),
      unchangedBy(move),
    ].join('\n'),
    remedies,
    possible,
  };
}
