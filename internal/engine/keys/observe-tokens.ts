import type { TalosOperation } from '../../../api/v1alpha1/index.ts';
import {
  groupPodOwners,
  type KubeClient,
  listTokenSecrets,
  parseTime,
  tokenLifetimes,
} from '../../../pkg/kube/index.ts';
import { isTokenOf, type ServiceAccountKey } from '../../../pkg/pki/index.ts';
import type { OldTokens, TokenHolder } from '../../rotation/keys/observation.ts';
import { ownerText, parseOwner, readRollout } from '../observe/workloads.ts';

/** Finds the pods and Secrets that may hold a token of the old key. Before the switch, that is every pod with a token. */
export async function readOldTokens(
  client: KubeClient,
  { spec, status }: TalosOperation,
  old: ServiceAccountKey,
): Promise<OldTokens> {
  const { signingSince, convergedAt } = status.keyRotation ?? {};
  const [holders, secrets] = await Promise.all([
    listHolders(client, parseTime(signingSince) ?? Number.POSITIVE_INFINITY),
    listTokenSecrets(client),
  ]);
  const restarts = spec.restartWorkloads === 'Rolling' && convergedAt !== undefined;
  return {
    holders: restarts ? await withRollouts(client, holders, Date.parse(convergedAt)) : holders,
    secrets: secrets.filter(({ token }) => isTokenOf(token, old)).map(({ name }) => name),
  };
}

async function listHolders(client: KubeClient, createdUntil: number): Promise<TokenHolder[]> {
  const lifetimes = new Map<string, number[]>();
  const owners = await groupPodOwners(client, {}, (pod) => {
    const { namespace, name, creationTimestamp } = pod.metadata;
    const own = (parseTime(creationTimestamp) ?? 0) <= createdUntil ? tokenLifetimes(pod) : [];
    lifetimes.set(`${namespace}/${name}`, own);
    return own.length > 0;
  });
  return owners.map((each) => ({
    owner: ownerText(each),
    pods: each.pods.length,
    restartable: each.restartable,
    lifetimes: [...new Set(each.pods.flatMap((pod) => lifetimes.get(`${each.namespace}/${pod}`) ?? []))],
  }));
}

/** Workloads are restarted in order, so nothing after the first one that can start needs to be read. */
async function withRollouts(
  client: KubeClient,
  holders: readonly TokenHolder[],
  switchedAt: number,
): Promise<TokenHolder[]> {
  const found: TokenHolder[] = [];
  let hasNext = false;
  for (const holder of holders) {
    const rollout: Awaited<ReturnType<typeof readRollout>> =
      holder.restartable && !hasNext ? await readRollout(client, parseOwner(holder.owner), switchedAt) : {};
    if (rollout === 'replaced') continue;
    hasNext ||= holder.restartable && rollout.restart === undefined && rollout.heldBy === undefined;
    found.push({ ...holder, ...rollout });
  }
  return found;
}
