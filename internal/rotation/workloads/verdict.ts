import { type RestartChoice, type RestartPolicy, restartPolicyOf } from '../../../api/v1alpha1/index.ts';
import type { OldTokenUse } from '../keys/old-token-use.ts';
import type { HoldingPod } from './data.ts';
import { isCsiPlugin, isStorage, type Procedure } from './steps.ts';
import type { TokenHabit } from './token-habit.ts';

/** What is known about a workload. A fact that is absent never spares it a restart. */
export interface WorkloadFacts {
  /** `namespace/Kind/name` */
  readonly owner: string;
  /** Whether a rollout can restart it (Deployment, StatefulSet, DaemonSet). */
  readonly restartable: boolean;
  /** The workload's role, if other pods, kubelets or this rotation's reboots depend on it. */
  readonly system?: 'network' | 'dns' | 'csr-approver' | 'storage';
  /** The evidence that it may use the Kubernetes API, or false if there is none. */
  readonly usesApi?: keyof typeof API_USE | false;
  /** Read only for a new service-account key. */
  readonly tokenHabit?: TokenHabit;
  readonly oldTokenUse?: OldTokenUse;
  /** Whether the spec or an annotation skips it. */
  readonly isSkipped?: boolean;
  /** Whether it has the skip annotation of another rotation. */
  readonly hasOtherSkip?: boolean;
  /** The object that controls it, as `Kind/name`. */
  readonly managedBy?: string;
  /** Why a restart would replace nothing, be refused or do harm, in one clause. */
  readonly obstacle?: string;
  /** How its owner restarts it, unless that is the usual way for its kind. */
  readonly procedure?: Procedure | undefined;
  /** How its owner would replace pods that restart in place, unless that is the usual way. */
  readonly replacement?: Procedure;
  /** Its pods that hold data in an emptyDir. Never empty. */
  readonly dataPods?: readonly HoldingPod[] | undefined;
  /** Whether those cannot restart in place, and are replaced because the owner has given their data up. */
  readonly isDataErased?: boolean;
  /** Its pods, if Ichor reads the skip annotation nowhere else. */
  readonly podNames?: readonly string[];
  /** Whether it is a CSI node plugin, and a complete audit log has no request of it. */
  readonly isSilent?: boolean;
  /** Whether the CLI runs in its only old pod. */
  readonly isOwnPod?: boolean;
}

/** Who restarts a workload, if anyone has to. */
export interface Verdict {
  readonly verdict: 'unaffected' | 'restart' | 'yours';
  /** One clause. */
  readonly reason: string;
  /** Whether the rotation waits until the owner has restarted or skipped it. */
  readonly isAwaited?: true;
}

const API_USE = {
  role: 'its service account has a role',
  request: 'the audit log shows that it calls the API',
  mount: 'it mounts ca.crt itself, or a token for another audience',
  unknown: 'the roles cannot be read, so it may use the API',
} as const;

const SYSTEM = {
  network: 'it is networking',
  dns: 'it is DNS',
  'csr-approver': 'it approves kubelet CSRs',
  storage: 'reboots wait for its reports on the storage',
} as const;

/** The verdict on a workload that has the old Kubernetes CA or a token of the old key. */
export function verdictOf(spec: RestartChoice, facts: WorkloadFacts): Verdict {
  const policy = restartPolicyOf(spec);
  const { system, usesApi = 'unknown', obstacle, managedBy } = facts;
  const yours = (reason: string): Verdict => ({ verdict: 'yours', reason });
  const isSparing = policy === 'Needed' && system === undefined;
  const spared = isSparing ? whySpared(facts) : undefined;
  if (spared !== undefined) return { verdict: 'unaffected', reason: spared };
  if (facts.isSkipped) return yours(obstacle === undefined ? 'it is skipped' : `it is skipped, and ${obstacle}`);
  if (facts.isOwnPod) return yours('Ichor runs in its pod');
  if (isStorage(facts.procedure)) return yours(obstacle ?? 'it is a storage daemon');
  if (!facts.restartable) return yours(obstacle ?? whyNoRollout(facts));
  if (!isCoveredBy(policy, facts)) return yours(obstacle ?? `the restart policy is ${policy.toLowerCase()}`);
  if (obstacle !== undefined) return { ...yours(obstacle), ...(!isSparing && { isAwaited: true }) };
  if (isSparing && managedBy !== undefined) return yours(`it belongs to ${managedBy}`);
  const reason = isSparing && usesApi ? API_USE[usesApi] : 'it mounts ca.crt or a token';
  return { verdict: 'restart', reason: system === undefined ? reason : SYSTEM[system] };
}

/** Whether this operation's restarts keep the pods that hold data. A leak response replaces them. */
export function keepsData(spec: RestartChoice): boolean {
  return restartPolicyOf(spec) === 'Needed' && !spec.rotation?.compromised;
}

/** Whether a restart of this workload keeps its pods, and stops only their containers. */
export function restartsInPlace(spec: RestartChoice, facts: Pick<WorkloadFacts, 'dataPods' | 'isDataErased'>): boolean {
  return facts.dataPods !== undefined && !facts.isDataErased && keepsData(spec);
}

/** Whether a workload gets a rollout after all: it cannot restart in place, and its owner has given the data up. */
export function mayErase(
  inPlace: Pick<WorkloadFacts, 'procedure'>,
  { dataPods }: Pick<WorkloadFacts, 'dataPods'>,
  isWorkloadGivenUp: boolean = false,
): boolean {
  const isGivenUp = isWorkloadGivenUp || dataPods?.every((each) => each.isGivenUp) === true;
  return inPlace.procedure === 'not-stopped' && isGivenUp;
}

/** Whether a rotation may wait for this workload. It never waits for the pod in which the CLI runs. */
export function mayBeAwaited(spec: RestartChoice, facts: WorkloadFacts): boolean {
  return !facts.isOwnPod && verdictOf(spec, facts).verdict !== 'unaffected';
}

/** Whether `Needed` would leave a workload alone. Under every policy, its owner then has nothing to do. */
export function isUnaffected(facts: WorkloadFacts): boolean {
  return verdictOf({ restartWorkloads: 'Needed' }, facts).verdict === 'unaffected';
}

function whyNoRollout({ managedBy }: WorkloadFacts): string {
  return managedBy === undefined ? 'no rollout replaces its pods' : 'its operator manages its pods';
}

function whySpared({ usesApi, procedure, tokenHabit }: WorkloadFacts): string | undefined {
  if (tokenHabit === 'rereads' && isCsiPlugin(procedure)) return 'it is a CSI node plugin, which rereads its token';
  if (usesApi !== false) return tokenHabit === 'rereads' ? 'the audit log shows that it rereads its token' : undefined;
  return `it ${isStorage(procedure) ? 'is a storage daemon' : 'has no role'}, and the audit log shows no request of it`;
}

/** Whether the policy is about this workload at all, whoever restarts it. */
export function isCoveredBy(policy: RestartPolicy, { system }: Pick<WorkloadFacts, 'system'>): boolean {
  return restartsApplications(policy) || (policy === 'System' && system !== undefined);
}

/** Whether the policy restarts more than networking, DNS and approvers. */
export function restartsApplications(policy: RestartPolicy): boolean {
  return policy === 'Rolling' || policy === 'Needed';
}
