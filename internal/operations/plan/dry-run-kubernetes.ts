import type { CaTarget, RestartPolicy, TalosOperation } from '../../../api/v1alpha1/index.ts';
import {
  cordonNode,
  createRootCaPolicy,
  deleteAggregatorAuth,
  drainRound,
  isKubeError,
  type KubeClient,
  ROOT_CA_POLICY,
  readAggregatorAuth,
  withDryRun,
  writeRootCa,
} from '../../../pkg/kube/index.ts';
import { readPodsAtStake } from '../../../pkg/kube/nodes/drain-workloads.ts';
import type { ListedMachine } from '../../engine/index.ts';
import type { CaPlan } from '../../rotation/ca/plan.ts';
import { authenticationReset } from '../../rotation/ca/stages/authentication-reset.ts';
import { descriptorsOf } from '../../rotation/ca/targets/index.ts';
import { wayOf } from '../../rotation/drain/ways.ts';
import { mayReboot } from '../../rotation/reboot/need.ts';
import type { PlannedWorkload } from '../../rotation/workloads/plan.ts';
import { isUrgent } from '../../rotation/workloads/restart.ts';
import type { ClusterView } from '../cluster-view.ts';
import { dryRunRestarts } from '../workloads/plan.ts';

/** The API server's response to a dry run of one change. */
export interface KubeDryRunResult {
  readonly change: 'cordon' | 'drain' | 'reset-authentication' | 'restart-workload' | 'publish-root-ca-bundle';
  /** The Node, the ConfigMap or the workload. */
  readonly object: string;
  /** Obstacles and warnings. Empty if the change would succeed. */
  readonly found: readonly string[];
  /** Whether this operation would block on what was found. */
  readonly blocks?: boolean;
}

/** Options for the dry run of the Kubernetes changes. */
export interface KubeDryRunOptions {
  readonly view: Pick<ClusterView, 'session' | 'controlPlanes'>;
  readonly request: { readonly targets: readonly CaTarget[]; readonly restartWorkloads: RestartPolicy };
  readonly plan: { readonly podsToRestart: readonly PlannedWorkload[] } & Pick<
    CaPlan,
    'skipsDrain' | 'publishesRootCaBundle'
  >;
  /** The control planes that are not expected to reboot. */
  readonly spared?: readonly string[] | undefined;
  readonly operation: TalosOperation;
  /** The timestamp to use in a rollout restart request, in ms since the epoch. */
  readonly now: number;
}

const AUTHENTICATION = 'kube-system/extension-apiserver-authentication';

/**
 * Sends a server-side dry run for each kind of Kubernetes change that the rotation will make. Stores nothing. Errors:
 * those of an unreachable API server.
 */
export async function checkKubernetes(options: KubeDryRunOptions): Promise<KubeDryRunResult[]> {
  const planes = await options.view.controlPlanes();
  return options.view.session.anyKube(planes, (client) => checkAll(withDryRun(client), planes, options));
}

async function checkAll(
  client: KubeClient,
  planes: readonly ListedMachine[],
  options: KubeDryRunOptions,
): Promise<KubeDryRunResult[]> {
  const { request, plan, spared = [], now } = options;
  const targets = descriptorsOf(request.targets);
  const results: KubeDryRunResult[] = [];
  const drained = mayReboot(targets) && !plan.skipsDrain ? planes.filter(({ name }) => !spared.includes(name)) : [];
  for (const { name, node } of drained) {
    const object = node?.name ?? name;
    results.push({ change: 'cordon', object, ...(await answered(() => cordon(client, object))) });
    results.push({ change: 'drain', object, ...(await answered(() => drain(client, object, options))) });
  }
  if (targets.some(({ settle }) => settle.Finalizing?.includes(authenticationReset)))
    results.push({ change: 'reset-authentication', object: AUTHENTICATION, ...(await answered(() => reset(client))) });
  if (plan.publishesRootCaBundle) {
    const answer = await answered(() => publish(client, now));
    results.push({ change: 'publish-root-ca-bundle', object: ROOT_CA_POLICY, ...answer });
  }
  const restarts = await dryRunRestarts(client, request.restartWorkloads, plan.podsToRestart, now);
  return [
    ...results,
    ...restarts.map((each) => ({ ...each, blocks: each.found.length > 0 && awaitsRestart(each.object, options) })),
  ];
}

type Answer = Pick<KubeDryRunResult, 'found' | 'blocks'>;

/** Turns a rejection by the API server into a finding. An unreachable server is an error instead. */
async function answered(ask: () => Promise<Answer>): Promise<Answer> {
  try {
    return await ask();
  } catch (error) {
    if (!isKubeError(error, 'forbidden', 'invalid', 'webhook', 'not-found', 'conflict')) throw error;
    // The rotation repeats a write that has met another one.
    return { found: [error.message], blocks: error.kind !== 'conflict' };
  }
}

/**
 * Whether the rotation blocks while this workload cannot restart. A leak response passes over applications. For a new
 * service-account key alone, the kubelet renews every token but those that networking requests itself.
 */
function awaitsRestart(owner: string, { request, plan, operation }: KubeDryRunOptions): boolean {
  const system = plan.podsToRestart.find((each) => each.owner === owner)?.system;
  if (request.targets.includes('kubernetes')) return system !== undefined || !isUrgent(operation);
  return system === 'network' && operation.spec.keyRotation?.oldTokens !== 'Invalidate';
}

async function cordon(client: KubeClient, node: string): Promise<Answer> {
  const result = await cordonNode(client, { node, owner: 'dry-run' });
  return { found: result === 'cordoned' ? [] : ['already cordoned; it stays cordoned after its reboot'] };
}

async function drain(client: KubeClient, node: string, { operation, now }: KubeDryRunOptions): Promise<Answer> {
  const left = (await drainRound(client, node)).filter(({ why }) => why !== 'leaving');
  const pods = left.length > 0 ? await readPodsAtStake(client, [node], { now }) : [];
  const held = left
    .map((each) => ({ ...each, pod: pods.find(({ pod }) => pod === `${each.namespace}/${each.name}`) }))
    // An operator frees its pod only after a real cordon, and a pod that is down is not evicted.
    .filter(({ why, pod }) => why !== 'budget' || !(pod?.budget === 'operated' || pod?.state === 'down'));
  return {
    found: held.map(
      ({ namespace, name, why, budget, detail }) =>
        `${namespace}/${name} is held by ${why === 'budget' ? `PodDisruptionBudget ${budget ?? '(unnamed)'}: ` : ''}${detail}`,
    ),
    // The plan judges the budgets, so only a webhook's refusal is new here.
    blocks: held.some(
      ({ pod, budget, detail }) =>
        pod !== undefined &&
        budget === undefined &&
        !pod.refusal?.isByBudget &&
        wayOf(operation, { ...pod, heldBy: detail }, { isLate: true, recovering: [] }) !== 'stays',
    ),
  };
}

async function reset(client: KubeClient): Promise<Answer> {
  const map = await readAggregatorAuth(client);
  if (map === undefined) return { found: ['not found'] };
  await deleteAggregatorAuth(client, map.uid);
  return { found: [] };
}

async function publish(client: KubeClient, now: number): Promise<Answer> {
  await createRootCaPolicy(client);
  await writeRootCa(client, { namespace: 'kube-system', bundledAt: new Date(now).toISOString() });
  return { found: [] };
}

const WOULD: Readonly<Record<KubeDryRunResult['change'], string>> = {
  cordon: 'can be cordoned',
  drain: 'can be drained',
  'reset-authentication': 'can be reset',
  'publish-root-ca-bundle': 'can be created',
  'restart-workload': 'can be restarted',
};

/** Formats a dry-run result as one line. */
export function kubeDryRunText({ change, object, found }: KubeDryRunResult): string {
  return found.length === 0 ? `${object}: ${WOULD[change]}` : `${object}: ${change}: ${found.join('; ')}`;
}
