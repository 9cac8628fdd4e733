import { restartPolicyOf, type TalosOperation } from '../../../api/v1alpha1/index.ts';
import { type HasRole, type PodGroup, parseTime } from '../../../pkg/kube/index.ts';
import { productTraits } from '../../../pkg/kube/products/table.ts';
import { signsOf } from '../../../pkg/kube/workloads/signs.ts';
import { CLOCKS_APART_MS } from '../../rotation/gates/clocks-agree.ts';
import { oldTokenUseOf, pluginHabitOf, usesOldTokenAfterRestart } from '../../rotation/keys/old-token-use.ts';
import { needsStorageReports } from '../../rotation/reboot/reporters.ts';
import { isSkippedBy } from '../../rotation/workloads/names.ts';
import { hasAnySkip, isSkippedIn } from '../../rotation/workloads/skip.ts';
import { isCsiPlugin, procedureOf, procedureWithData } from '../../rotation/workloads/steps.ts';
import type { TokenHabit } from '../../rotation/workloads/token-habit.ts';
import type { WorkloadFacts } from '../../rotation/workloads/verdict.ts';
import type { Callers } from './callers.ts';
import type { Declared } from './declared.ts';
import { type Listings, podsWithData } from './held-data.ts';
import { isOwnPod, type OwnPod } from './own-pod.ts';
import { ownerText } from './owner.ts';

/** The cluster-wide lists from which the facts about each workload are taken. */
export interface Evidence {
  /** By `namespace/Kind/name`. */
  readonly declared: ReadonlyMap<string, Declared>;
  /** As `namespace/name`. */
  readonly deletedClaims: ReadonlySet<string>;
  /** Absent if the roles were not read. */
  readonly hasRole?: HasRole | undefined;
  readonly callers: Callers;
  readonly listings: Listings;
  readonly ownPod?: OwnPod | undefined;
}

/** What the facts are for. */
export interface Question {
  readonly operation: TalosOperation;
  readonly now: number;
  /** What the pods lack: the new Kubernetes CA, which is the default, a token of the new key, or both. */
  readonly change?: 'ca' | 'key' | 'both';
}

/** A client that only watches calls at least every ten minutes, so this much silence means something. */
const SILENCE_MS = 900_000;

/** The facts for the verdict on the workload of these pods. The audit logs are complete from `loggedSince`. */
export function factsOf(pods: PodGroup, evidence: Evidence, question: Question, loggedSince: number): WorkloadFacts {
  const { namespace, restartable, system, traits } = pods;
  const owner = ownerText(pods);
  const declared = evidence.declared.get(owner);
  const manager = pods.owner === 'Other' ? traits[0]?.controller : declared?.manager;
  const signs = signsOf(pods, declared);
  const { acceptsRollout, isOnDataPath = false } = productTraits(signs);
  const claim = traits
    .flatMap(({ claims }) => claims)
    .find((name) => evidence.deletedClaims.has(`${namespace}/${name}`));
  const loss = claim && `its PersistentVolumeClaim ${claim} is being deleted, and goes when the pod stops`;
  const obstacle = loss ?? declared?.obstacle;
  const usual = (loss ? undefined : procedureOf(signs, system !== undefined)) ?? (obstacle ? 'fix-first' : undefined);
  const dataPods = podsWithData(pods, declared, evidence.listings);
  const procedure =
    dataPods.length > 0 && !usesCopiedToken(pods, evidence, question) ? procedureWithData(usual) : usual;
  const isSilent =
    (isOnDataPath || isCsiPlugin(procedure)) &&
    traits.every(({ createdAt }) => loggedSince <= Math.max(createdAt + CLOCKS_APART_MS, question.now - SILENCE_MS)) &&
    !evidence.callers.includes(pods);
  return {
    owner,
    restartable,
    ...roleOf(pods, question),
    ...(evidence.hasRole && { usesApi: apiUseOf(pods, evidence, question, isSilent && isOnDataPath) }),
    ...tokenFactsOf(pods, evidence, question, { procedure, isLogged: Number.isFinite(loggedSince) }),
    ...skipOf(pods, declared, question),
    ...(manager && !acceptsRollout && { managedBy: `${manager.kind}/${manager.name}` }),
    ...(obstacle && { obstacle }),
    ...(dataPods.length > 0 && { dataPods }),
    ...(procedure && { procedure }),
    ...(usual && usual !== procedure && { replacement: usual }),
    ...(isSilent && isCsiPlugin(procedure) && { isSilent }),
    ...(traits.every((each) => isOwnPod(evidence.ownPod, each)) && { isOwnPod: true }),
  };
}

/** Whether a restart in place has not helped, because a pod uses the token that its init container copied. */
function usesCopiedToken(pods: PodGroup, { callers }: Evidence, { operation, change }: Question): boolean {
  if (change !== 'key') return false;
  const signingSince = parseTime(operation.status.keyRotation?.signingSince);
  const traits = pods.traits.filter(({ initialisedAt }) => initialisedAt !== undefined);
  return callers.tokenPodsOf({ ...pods, traits }).some((pod) => usesOldTokenAfterRestart(pod, signingSince));
}

function skipOf(
  pods: PodGroup,
  declared: Declared | undefined,
  { operation }: Question,
): Pick<WorkloadFacts, 'isSkipped' | 'hasOtherSkip' | 'podNames'> {
  const flags = [...new Set([declared?.flags ?? [], ...pods.traits.map((each) => each.flags)])].flat();
  if (isSkippedIn(operation, flags) || isSkippedBy(operation.spec.skipWorkloads, ownerText(pods)))
    return { isSkipped: true };
  return { ...(hasAnySkip(flags) && { hasOtherSkip: true }), ...(!pods.restartable && { podNames: pods.pods }) };
}

function roleOf({ system, traits }: PodGroup, { operation, change }: Question): Pick<WorkloadFacts, 'system'> {
  if (system !== undefined) return { system };
  return change !== 'key' &&
    productTraits({ labels: traits[0]?.labels ?? {} }).reportsStorage &&
    needsStorageReports(operation)
    ? { system: 'storage' }
    : {};
}

function apiUseOf(
  pods: PodGroup,
  { hasRole, callers }: Evidence,
  { change = 'ca' }: Question,
  isSilent: boolean,
): NonNullable<WorkloadFacts['usesApi']> {
  if (!isSilent && pods.traits.some(({ account }) => hasRole?.(pods.namespace, account))) return 'role';
  // A token for another audience, such as a service mesh, outlives a change of the CA.
  if (pods.traits.some((each) => (change === 'ca' ? each.asksForCa : each.asksForCredentials))) return 'mount';
  return callers.includes(pods) && 'request';
}

/** What the pods do with their tokens, if the service-account key changes. */
function tokenFactsOf(
  pods: PodGroup,
  evidence: Evidence,
  question: Question,
  { procedure, isLogged }: { readonly procedure: string | undefined; readonly isLogged: boolean },
): Pick<WorkloadFacts, 'tokenHabit' | 'oldTokenUse'> {
  const { operation, change = 'ca' } = question;
  if (change === 'ca') return {};
  const { callers } = evidence;
  const signingSince = parseTime(operation.status.keyRotation?.signingSince);
  const tokenPods = callers.tokenPodsOf(pods);
  const oldTokenUse = oldTokenUseOf(tokenPods, signingSince);
  // Only `Needed` renews the token files.
  const isPlugin = change === 'key' && isCsiPlugin(procedure) && restartPolicyOf(operation.spec) === 'Needed';
  const tokenHabit = isPlugin
    ? pluginHabitOf(tokenPods, signingSince, callers.endsAt)
    : isLogged && habitOf(pods, evidence, question);
  return { ...(tokenHabit && { tokenHabit }), ...(oldTokenUse && { oldTokenUse }) };
}

/** Rereading helps only if the old key stays until then, and the workload has no token that the logs cannot show. */
function habitOf(
  pods: PodGroup,
  { hasRole, callers }: Evidence,
  { operation, change }: Question,
): TokenHabit | undefined {
  if (change !== 'key' || pods.system !== undefined || operation.spec.keyRotation?.oldTokens === 'Invalidate')
    return undefined;
  const hasOtherTokens = pods.traits.some(
    ({ account, asksForCredentials }) =>
      asksForCredentials || hasRole?.(pods.namespace, account, 'request-tokens') !== false,
  );
  return hasOtherTokens ? undefined : callers.tokenHabitOf(pods);
}
