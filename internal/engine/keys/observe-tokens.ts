import { restartPolicyOf, type TalosOperation } from '../../../api/v1alpha1/index.ts';
import {
  groupPodOwners,
  hasStartedSince,
  isRestartAfter,
  type KubeClient,
  listTokenSecrets,
  type PodGroup,
  type PodObject,
  parseTime,
  tokenLifetimes,
  unreadySince,
} from '../../../pkg/kube/index.ts';
import { emptyDirsOf } from '../../../pkg/kube/workloads/empty-dirs.ts';
import { wasRestartedInPlace } from '../../../pkg/kube/workloads/stopped-containers.ts';
import { tokenPaths } from '../../../pkg/kube/workloads/tokens.ts';
import { isTokenOf, type ServiceAccountKey } from '../../../pkg/pki/index.ts';
import { CLOCKS_APART_MS } from '../../rotation/gates/clocks-agree.ts';
import type { OldTokens, TokenFile, TokenHolder } from '../../rotation/keys/observation.ts';
import type { PodToEvict } from '../../rotation/workloads/model.ts';
import { lastStopped } from '../workloads/last-stopped.ts';
import type { RestartRequests } from '../workloads/requests.ts';
import { type Entry, entryOf, readRollouts, restartsWithoutOutage } from '../workloads/rollouts.ts';
import { Survey, type SurveyQuery } from '../workloads/survey.ts';

interface OldTokenOptions {
  readonly now?: number;
  readonly aheadMs?: number | undefined;
  readonly requests?: RestartRequests;
  readonly survey?: Survey;
  readonly planes?: SurveyQuery['planes'];
  readonly machines?: SurveyQuery['machines'];
  /**
   * The new service-account key. Set if the nodes accept several old keys: a token of any other key then counts as old.
   */
  readonly next?: ServiceAccountKey | undefined;
}

/**
 * Finds the pods and Secrets that may hold a token signed by the old service-account key. Until the new key signs
 * tokens, that includes every pod with a token.
 */
export async function readOldTokens(
  client: KubeClient,
  operation: TalosOperation,
  old: ServiceAccountKey,
  { now = 0, aheadMs, requests = new Map(), next, survey = new Survey(), planes, machines }: OldTokenOptions = {},
): Promise<OldTokens> {
  const { metadata, spec, status } = operation;
  const { signingSince, convergedAt } = status.keyRotation ?? {};
  const [entries, secrets] = await Promise.all([
    listHolders(client, {
      createdUntil: parseTime(signingSince) ?? Number.POSITIVE_INFINITY,
      startedAt: Date.parse(metadata.creationTimestamp),
      excluded: spec.excludeNodes,
      hasRestarted: (pod) => hasNewToken(pod, parseTime(convergedAt), survey.callers.renewedAt.get(pod.metadata.uid)),
      withFiles: restartPolicyOf(spec) === 'Needed' && convergedAt !== undefined,
    }),
    listTokenSecrets(client),
  ]);
  const asked = { operation, now, planes, machines, change: 'key' } as const;
  if (convergedAt !== undefined) {
    const factsOf = await survey.read(
      client,
      asked,
      entries.map(({ group }) => group),
    );
    for (const entry of entries) {
      const facts = factsOf(entry.group);
      const { tokenHabit: _habit, ...withoutHabit } = facts;
      // A restart that has begun is followed to its end, whatever the logs show later.
      const hasBegun = isRestartAfter(requests.get(facts.owner)?.at, Date.parse(convergedAt));
      entry.workload = { ...entry.workload, ...(hasBegun ? withoutHabit : facts) };
    }
  }
  const log = { since: survey.callers.completeSince(planes), until: survey.callers.endsAt };
  const policy = convergedAt === undefined ? 'Never' : restartPolicyOf(spec);
  const changedAt = (): number => parseTime(convergedAt) ?? Number.POSITIVE_INFINITY;
  // The certain restarts go first.
  entries.sort((a, b) => Number('tokenHabit' in a.workload) - Number('tokenHabit' in b.workload));
  const query = {
    policy,
    change: 'key' as const,
    isRenewed: (uid: string): boolean => Number.isFinite(survey.callers.renewedAt.get(uid)),
    ownPod: survey.ownPod,
    files: survey.filesFor(client, asked),
    now,
    aheadMs,
    changedAt,
    requests,
    excluded: spec.excludeNodes,
    skipped: spec.skipWorkloads,
    stopped: lastStopped(operation, requests),
    leavesUnready: true,
    operation,
  };
  // A restart that costs nothing is not worth a wait for the logs.
  for (const entry of entries.filter(({ workload }) => workload.tokenHabit === 'may-reread')) {
    const { tokenHabit: _habit, ...withoutHabit } = entry.workload;
    const isFree = survey.freeRestarts.get(withoutHabit.owner) ?? (await restartsWithoutOutage(client, query, entry));
    survey.freeRestarts.set(withoutHabit.owner, isFree);
    if (isFree) entry.workload = withoutHabit;
  }
  const holders = await readRollouts(client, query, entries);
  return {
    ...(Number.isFinite(log.since) && { log }),
    holders: holders.map((holder) => ({ lifetimes: [], ...holder })),
    secrets: secrets
      .filter(({ token }) => (next ? !isTokenOf(token, next) : isTokenOf(token, old)))
      .map(({ name }) => name),
  };
}

interface HolderQuery {
  readonly createdUntil: number;
  readonly startedAt: number;
  /** Nodes whose pods nothing waits for. */
  readonly excluded: readonly string[] | undefined;
  readonly hasRestarted: (pod: PodObject) => boolean;
  readonly withFiles: boolean;
}

async function listHolders(
  client: KubeClient,
  { createdUntil, startedAt, excluded, hasRestarted, withFiles }: HolderQuery,
): Promise<(Entry & { group: PodGroup })[]> {
  const lifetimes = new Map<string, number[]>();
  const unreadyTimes = new Map<string, number>();
  const failedPods = new Map<string, PodToEvict>();
  const files = new Map<string, TokenFile[]>();
  const ichorPods = new Set<string>();
  const runningPods = new Set<string>();
  const owners = await groupPodOwners(client, {}, (pod) => {
    const { namespace, name, uid, creationTimestamp, labels } = pod.metadata;
    if (labels?.['app.kubernetes.io/name'] === 'ichor') ichorPods.add(`${namespace}/${name}`);
    if (excluded?.includes(pod.spec.nodeName ?? '') || hasRestarted(pod)) return false;
    const own = (parseTime(creationTimestamp) ?? 0) <= createdUntil ? tokenLifetimes(pod) : [];
    lifetimes.set(`${namespace}/${name}`, own);
    if (withFiles) files.set(`${namespace}/${name}`, tokenFilesOf(pod));
    if (isRunningSince(pod, startedAt)) runningPods.add(`${namespace}/${name}`);
    const since = unreadySince(pod);
    if (since !== undefined && since <= startedAt) unreadyTimes.set(`${namespace}/${name}`, since);
    else if (since !== undefined && !mayBeStarting(pod, createdUntil))
      failedPods.set(`${namespace}/${name}`, { name, uid });
    return own.length > 0;
  });
  return owners.map((each) => {
    const times = each.pods.flatMap((pod) => unreadyTimes.get(`${each.namespace}/${pod}`) ?? []);
    const failed = each.pods.flatMap((pod) => failedPods.get(`${each.namespace}/${pod}`) ?? []);
    const { namespace, workload } = entryOf(each);
    const holder: TokenHolder = {
      ...workload,
      lifetimes: [...new Set(each.pods.flatMap((pod) => lifetimes.get(`${each.namespace}/${pod}`) ?? []))],
      ...(withFiles && { files: each.pods.flatMap((pod) => files.get(`${each.namespace}/${pod}`) ?? []) }),
      ...(times.length > 0 && { unready: { pods: times.length, since: Math.max(...times) } }),
      ...(each.pods.some((pod) => runningPods.has(`${each.namespace}/${pod}`)) && { keepsRunning: true }),
      ...(failed.length > 0 && { failed }),
      ...(each.pods.some((pod) => ichorPods.has(`${each.namespace}/${pod}`)) && { isIchor: true }),
    };
    return { namespace, workload: holder, group: each };
  });
}

/** Whether the containers of a pod that may hold data have all started since its token was renewed. */
function hasNewToken(pod: PodObject, changedAt: number = Infinity, renewedAt: number = Infinity): boolean {
  if (wasRestartedInPlace(pod, 'key', changedAt)) return true;
  return renewedAt < Infinity && emptyDirsOf(pod) !== undefined && hasStartedSince(pod, renewedAt + CLOCKS_APART_MS);
}

function isRunningSince({ status }: PodObject, time: number): boolean {
  return (status?.containerStatuses ?? []).some(
    ({ state }) => (parseTime(state?.running?.startedAt) ?? Infinity) <= time,
  );
}

function tokenFilesOf(pod: PodObject): TokenFile[] {
  const node = pod.spec.nodeName;
  return node
    ? tokenPaths(pod).map((path) => ({
        node,
        podUid: pod.metadata.uid,
        path,
        isPending: pod.status?.phase === 'Pending',
      }))
    : [];
}

/**
 * Whether a pod may be a replacement that is still starting: it never restarted, and was created around or after the
 * switch to the new key. If the API server's clock is behind, such a pod looks older than the switch.
 */
function mayBeStarting({ metadata, status }: PodObject, switchedAt: number): boolean {
  const hasExited = status?.containerStatuses?.some(({ restartCount = 0 }) => restartCount > 0) === true;
  return !hasExited && (parseTime(metadata.creationTimestamp) ?? 0) > switchedAt - CLOCKS_APART_MS;
}
