import { restartPolicyOf, type TalosOperation, type WorkloadRecord } from '../../../api/v1alpha1/index.ts';
import {
  controllerOf,
  groupPodOwners,
  type KubeClient,
  listWorkloadPods,
  type PodGroup,
  readOutages,
  readWorkload,
} from '../../../pkg/kube/index.ts';
import { productTraits } from '../../../pkg/kube/products/table.ts';
import { restartableOwner } from '../../../pkg/kube/workloads/owner-name.ts';
import type { PodTraits } from '../../../pkg/kube/workloads/pod-traits.ts';
import { findsNoNode, idleSince, isUnstable, readySince, troubleAt } from '../../../pkg/kube/workloads/pod-trouble.ts';
import { signsOf } from '../../../pkg/kube/workloads/signs.ts';
import { rootCaFinalAt } from '../../rotation/ca/stages/root-ca-bundle.ts';
import type { OldPod } from '../../rotation/outcomes/contact.ts';
import { hasFailed, type WorkloadState } from '../../rotation/outcomes/outcome.ts';
import { countBefore, doubtOf, repairMsOf, shortfallOf } from '../../rotation/outcomes/shortfall.ts';
import { switchOf } from '../../rotation/outcomes/switches.ts';
import { isUnlistedUnverified } from '../../rotation/outcomes/unverified.ts';
import { storedPods } from '../../rotation/workloads/data.ts';
import { whyLeft } from '../../rotation/workloads/left.ts';
import { recordsOf } from '../../rotation/workloads/records.ts';
import { hasAnySkip, isSkippedIn } from '../../rotation/workloads/skip.ts';
import { isStorage } from '../../rotation/workloads/steps.ts';
import { isUnaffected, verdictOf, type WorkloadFacts } from '../../rotation/workloads/verdict.ts';
import { Callers } from './callers.ts';
import { declaredBy } from './declared.ts';
import { type PlacedPod, wasDisplaced } from './displaced.ts';
import { type OldSecrets, oldSecretsOf } from './old-secrets.ts';
import { stuckPods } from './stalls.ts';
import { Survey } from './survey.ts';

/** A completed operation, and the moment at which its workloads are read. */
export interface StateQuery {
  readonly operation: TalosOperation;
  readonly now: number;
  readonly unreadyNodes: readonly string[];
  /** Reads the audit logs, unless they are not due. It is called only if a workload needs them. */
  readonly readCallers: () => Promise<Callers | undefined>;
}

interface Pod extends PlacedPod, OldSecrets {
  readonly traits: PodTraits;
  readonly restartedAt: number | undefined;
}

/** A workload that has pods. */
interface Running {
  readonly group: PodGroup;
  readonly facts: WorkloadFacts;
  readonly pods: readonly Pod[];
  readonly recorded: WorkloadRecord | undefined;
  readonly apiVersion: string | undefined;
  readonly isDisplaced: boolean;
}

/**
 * Reads each workload that an operation stopped or displaced, or that may use the API with an old secret. Omits those
 * that are gone.
 */
export async function readWorkloadStates(client: KubeClient, query: StateQuery): Promise<WorkloadState[]> {
  const { operation } = query;
  const records = new Map(recordsOf(operation).map((each) => [each.owner, each]));
  const running = await readRunning(client, query, records);
  const isJudged = operation.status.caRotation.workloadCheck?.judged !== undefined;
  const needsLog = ({ pods, recorded, facts }: Running): boolean =>
    pods.some(({ isOld }) => isOld) && (recorded ? recorded.outcome !== 'Working' : !(isJudged && isUnaffected(facts)));
  const callers = (running.some(needsLog) && (await query.readCallers())) || new Callers();
  const podsOf = new Map(running.map(({ facts, pods }) => [facts.owner, pods]));
  const podless = [...records.values()]
    .filter(({ owner }) => !podsOf.has(owner))
    // Version 0.7.0 kept no count for a workload that was cut off.
    .map((each) => (hasFailed(each) && restartableOwner(each.owner) ? { readyBefore: 1, ...each } : each))
    .map((record): WorkloadState => ({ record, oldPods: [] }));
  const states = [...running.flatMap((each) => stateOf(query, each, callers) ?? []), ...podless];
  const short = states.flatMap(({ record: { owner, readyBefore: ready = 0, apiVersion, outcome } }) => {
    const isShort = (podsOf.get(owner) ?? []).filter(({ trouble }) => !trouble).length < ready;
    return isShort && outcome !== 'Working' ? { owner, ready, apiVersion } : [];
  });
  const outages = await readOutages(client, short, { excluded: operation.spec.excludeNodes, now: query.now });
  const read = states.map(async (state): Promise<WorkloadState[]> => {
    const { owner } = state.record;
    const pods = podsOf.get(owner);
    const shortfall = shortfallOf(
      query,
      state.record,
      pods ?? [],
      outages.find((each) => each.owner === owner),
    );
    if (pods !== undefined)
      return [
        { ...state, shortfall, doubt: doubtOf(query, pods), repairMs: repairMsOf(state.record, pods, query.now) },
      ];
    if (shortfall === undefined) return [];
    const { flags, isUpdating } = await readPodless(client, owner, query.now);
    const hasSkipAnnotation = isSkippedIn(operation, flags) || (wasDismissed(state.record) && hasAnySkip(flags));
    return [{ ...state, shortfall: { ...shortfall, ...(isUpdating && { startedAt: query.now }) }, hasSkipAnnotation }];
  });
  return (await Promise.all(read)).flat();
}

async function readRunning(
  client: KubeClient,
  { operation, now, unreadyNodes }: StateQuery,
  records: ReadonlyMap<string, WorkloadRecord>,
): Promise<Running[]> {
  const byUid = new Map<string, Omit<Pod, 'name' | 'createdAt' | 'restartedAt' | 'traits' | 'isOld' | 'startMs'>>();
  const groups = await groupPodOwners(client, {}, (pod) => {
    const { nodeName = '', restartPolicy = 'Always' } = pod.spec;
    byUid.set(pod.metadata.uid, {
      ...oldSecretsOf(pod, operation),
      trouble: troubleAt(pod, now),
      idleSince: idleSince(pod),
      readySince: readySince(pod),
      isUnstable: isUnstable(pod, now),
      restarts: Math.max(0, ...(pod.status?.containerStatuses ?? []).map(({ restartCount = 0 }) => restartCount)),
      findsNoNode: findsNoNode(pod),
      priority: pod.spec.priority ?? 0,
      isNodeDown: unreadyNodes.includes(nodeName),
      isKeptRunning: restartPolicy === 'Always' && controllerOf(pod) !== undefined,
    });
    // An excluded node is reported itself.
    return !operation.spec.excludeNodes?.includes(nodeName);
  });
  // Under this spec the survey reads the roles, and a workload counts as skipped only if it has the annotation.
  const spec = { ...operation.spec, restartWorkloads: 'Needed' as const, skipWorkloads: [] };
  const factsOf = await new Survey().read(client, { operation: { ...operation, spec }, now }, groups);
  const running: Running[] = [];
  for (const group of groups) {
    const facts = factsOf(group);
    const recorded = records.get(facts.owner);
    const matters = { ca: needsCa(operation, facts, isOlder(group, operation)), key: needsToken(facts, recorded) };
    const pods = group.traits.flatMap((traits) => {
      const { name, uid, createdAt, restartedAt, startMs } = traits;
      const pod = byUid.get(uid);
      if (pod === undefined) return [];
      const read = pod.read.filter((secret) => matters[secret]);
      const copied = pod.copied.filter((secret) => !read.includes(secret) && (secret === 'ca' || matters.key));
      return {
        ...pod,
        name,
        createdAt,
        restartedAt,
        startMs,
        traits,
        read,
        copied,
        isOld: read.length + copied.length > 0,
      };
    });
    const apiVersion = group.restartable ? undefined : group.traits[0]?.controller?.apiVersion;
    const isUncounted = recorded === undefined || (recorded.action === 'Left' && recorded.readyBefore === undefined);
    const isDisplaced =
      isUncounted &&
      group.owner !== 'Job' &&
      (await wasDisplaced(client, operation, { owner: facts.owner, apiVersion }, pods));
    running.push({ group, facts, pods, recorded, apiVersion, isDisplaced });
  }
  return running;
}

function stateOf(query: StateQuery, workload: Running, callers: Callers): WorkloadState | undefined {
  const { operation } = query;
  const { group, facts, pods, recorded, apiVersion, isDisplaced } = workload;
  const { spec } = operation;
  const isAffected = !isUnaffected(facts) || callers.includes(group) || wasAffected(operation, recorded);
  const oldPods = (isAffected ? pods : []).flatMap((pod) => asOld(pod, group.namespace, operation, callers));
  const isRestarted = oldPods.length > 0 && pods.every(({ read }) => read.length === 0);
  const isListed = isDisplaced || (recorded !== undefined && (isAffected || recorded.action !== 'Left'));
  if (!isListed && oldPods.length === 0) return undefined;
  // A copy of the store that missed Issuing does not know when pods got the new CA, only that it was after the start.
  const isKnownOld =
    isOlder(group, operation) || rootCaFinalAt(operation) || oldPods.some(({ secret }) => secret !== 'ca');
  const left = oldPods.length > 0 && asLeft(operation, workload);
  const counted = pods.some(({ isKeptRunning }) => isKeptRunning) ? countBefore(query, recorded, pods) : undefined;
  const readyBefore = isDisplaced ? counted || 1 : counted;
  return {
    record: {
      owner: facts.owner,
      action: 'Left',
      ...left,
      ...(readyBefore && { apiVersion }),
      ...recorded,
      ...(recorded?.dataPods &&
        storedPods(facts.dataPods?.filter(({ name }) => pods.some((pod) => pod.name === name && pod.read.length > 0)))),
      ...(readyBefore !== undefined && { readyBefore }),
      ...(isRestarted && replacementOf(facts)),
    },
    oldPods,
    isRestarted,
    isNetworking: facts.system === 'network' && Boolean(isKnownOld),
    copiesCredentials: copiesCredentials(group),
    hasSkipAnnotation: facts.isSkipped === true || (facts.hasOtherSkip === true && wasDismissed(recorded)),
    isLeak: spec.rotation?.compromised === true,
  };
}

/** What the record of a workload with old pods says, unless the operation has stored otherwise. */
function asLeft(operation: TalosOperation, { facts, recorded }: Running): Partial<WorkloadRecord> {
  const leftBecause = whyLeft(operation.spec, facts);
  return {
    procedure: facts.procedure,
    ...storedPods(facts.dataPods),
    ...(leftBecause && { leftBecause }),
    ...(leftBecause && !recorded && isUnlistedUnverified(operation, facts.owner) && { isUnverified: true }),
  };
}

/** The step for pods that another restart in place would not help. */
function replacementOf({
  procedure,
  replacement,
  dataPods,
}: WorkloadFacts): Pick<WorkloadRecord, 'procedure' | 'dataPods'> {
  return { procedure: procedure === 'in-place' ? replacement : procedure, ...storedPods(dataPods) };
}

/** A pod, once for each secret that it may lack. */
function asOld(pod: Pod, namespace: string, operation: TalosOperation, callers: Callers): OldPod[] {
  const { name, traits, read, copied, isNodeDown, restartedAt } = pod;
  // For a copy, the requests from before a restart show the pod's habits too. Those of the init containers do not.
  const sinceInit = { ...traits, startedAt: (traits.initialisedAt ?? traits.startedAt) + 1_000 };
  return [...read, ...copied].map((secret) => ({
    ...{ name: `${namespace}/${name}`, secret, switch: switchOf(operation, secret), isNodeDown, restartedAt },
    ...callers.programsOf(namespace, copied.includes(secret) ? sinceInit : traits),
  }));
}

/** A later rotation's skip replaces the annotation that dismissed an alarm, and must not raise that alarm again. */
function wasDismissed(record: WorkloadRecord | undefined): boolean {
  return record !== undefined && hasFailed(record) && !record.isFailing;
}

/** Whether a workload was found to use the API earlier, by a log that may be gone now. */
function wasAffected({ spec }: TalosOperation, record: WorkloadRecord | undefined): boolean {
  if (record?.action !== 'Left' && !record?.isUnverified)
    return (record?.silentPrograms ?? record?.silentPods ?? record?.hasOldCa) !== undefined;
  return record.outcome !== undefined || restartPolicyOf(spec) === 'Needed';
}

function isOlder({ oldestStartAt }: PodGroup, { metadata }: TalosOperation): boolean {
  return oldestStartAt < Date.parse(metadata.creationTimestamp);
}

/** The rotation has listed the workloads that lack the CA, but its list may be truncated. */
function needsCa({ spec, status }: TalosOperation, facts: WorkloadFacts, isOlderThanOperation: boolean): boolean {
  const { total = 0, owners = [] } = status.caRotation.staleWorkloads ?? {};
  if (owners.includes(facts.owner)) return true;
  return total > owners.length && isOlderThanOperation && verdictOf(spec, facts).verdict !== 'unaffected';
}

/** A storage daemon counts only if the rotation left it to its owner, because the rotation may have seen it never call. */
function needsToken({ system, procedure }: WorkloadFacts, recorded: WorkloadRecord | undefined): boolean {
  if (system !== undefined || recorded?.action === 'Left' || recorded?.leftBecause !== undefined) return true;
  return !isStorage(procedure);
}

/** Networking that writes the CNI config may put a kubeconfig beside it, unless its plugin never calls the API. */
function copiesCredentials(group: PodGroup): boolean {
  const { system, traits } = group;
  const writesConfig = traits.some(({ hostPaths }) => hostPaths.some((path) => path.includes('/cni/net.d')));
  return system === 'network' && writesConfig && !productTraits(signsOf(group)).hasOfflinePlugin;
}

/** Reads a workload without a live pod. In a Recreate update, the new pods wait until the old ones have exited. */
async function readPodless(
  client: KubeClient,
  owner: string,
  now: number,
): Promise<{ flags: readonly string[]; isUpdating: boolean }> {
  const name = restartableOwner(owner);
  if (name === undefined) return { flags: [], isUpdating: false };
  const workload = await readWorkload(client, name);
  const pods = await listWorkloadPods(client, name, workload);
  const isUpdating = pods.length > stuckPods(pods, now).length;
  return { flags: declaredBy(workload).flags, isUpdating };
}
