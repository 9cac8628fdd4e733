import type { CaTarget, OperationSpec } from '../../../api/v1alpha1/index.ts';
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
import { mayReboot } from '../../rotation/reboot/need.ts';
import type { PlannedWorkload } from '../../rotation/workloads/plan.ts';
import type { ClusterView } from '../cluster-view.ts';
import { dryRunRestarts } from '../workloads/plan.ts';

/** The API server's response to a dry run of one change. */
export interface KubeDryRunResult {
  readonly change: 'cordon' | 'drain' | 'reset-authentication' | 'restart-workload' | 'publish-root-ca-bundle';
  /** The Node, the ConfigMap or the workload. */
  readonly object: string;
  /** Obstacles and warnings. Empty if the change would succeed. */
  readonly found: readonly string[];
}

/** Options for the dry run of the Kubernetes changes. */
export interface KubeDryRunOptions {
  readonly view: Pick<ClusterView, 'session' | 'controlPlanes'>;
  readonly request: { readonly targets: readonly CaTarget[] } & Pick<OperationSpec, 'restartWorkloads'>;
  readonly plan: { readonly podsToRestart: readonly PlannedWorkload[] } & Pick<
    CaPlan,
    'skipsDrain' | 'publishesRootCaBundle'
  >;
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
  { request, plan, now }: KubeDryRunOptions,
): Promise<KubeDryRunResult[]> {
  const targets = descriptorsOf(request.targets);
  const results: KubeDryRunResult[] = [];
  for (const { name, node } of mayReboot(targets) && !plan.skipsDrain ? planes : []) {
    const object = node?.name ?? name;
    results.push({ change: 'cordon', object, found: await answered(() => cordon(client, object)) });
    results.push({ change: 'drain', object, found: await answered(() => drain(client, object, now)) });
  }
  if (targets.some(({ settle }) => settle.Finalizing?.includes(authenticationReset))) {
    const found = await answered(() => reset(client));
    results.push({ change: 'reset-authentication', object: AUTHENTICATION, found });
  }
  if (plan.publishesRootCaBundle) {
    results.push({
      change: 'publish-root-ca-bundle',
      object: ROOT_CA_POLICY,
      found: await answered(() => publish(client, now)),
    });
  }
  return [...results, ...(await dryRunRestarts(client, request.restartWorkloads, plan.podsToRestart, now))];
}

/** Turns a rejection by the API server into a finding. An unreachable server is an error instead. */
async function answered(ask: () => Promise<string[]>): Promise<string[]> {
  try {
    return await ask();
  } catch (error) {
    if (!isKubeError(error, 'forbidden', 'invalid', 'webhook', 'not-found', 'conflict')) throw error;
    return [error.message];
  }
}

async function cordon(client: KubeClient, node: string): Promise<string[]> {
  const result = await cordonNode(client, { node, owner: 'dry-run' });
  return result === 'cordoned' ? [] : ['already cordoned; it stays cordoned after its reboot'];
}

async function drain(client: KubeClient, node: string, now: number): Promise<string[]> {
  const left = await drainRound(client, node);
  const pods = left.some(({ why }) => why === 'budget') ? await readPodsAtStake(client, [node], { now }) : [];
  // An operator frees its pod only after a real cordon, and a pod that is down is not evicted.
  const expected = pods.filter(({ budget, state }) => budget === 'operated' || state === 'down').map(({ pod }) => pod);
  return left.flatMap(({ namespace, name, why, budget, detail }) =>
    why === 'leaving' || (why === 'budget' && expected.includes(`${namespace}/${name}`))
      ? []
      : [
          `${namespace}/${name} is held by ${why === 'budget' ? `PodDisruptionBudget ${budget ?? '(unnamed)'}: ` : ''}${detail}`,
        ],
  );
}

async function reset(client: KubeClient): Promise<string[]> {
  const map = await readAggregatorAuth(client);
  if (map === undefined) return ['not found'];
  await deleteAggregatorAuth(client, map.uid);
  return [];
}

async function publish(client: KubeClient, now: number): Promise<string[]> {
  await createRootCaPolicy(client);
  await writeRootCa(client, { namespace: 'kube-system', bundledAt: new Date(now).toISOString() });
  return [];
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
