import type { TalosOperation } from '../../../api/v1alpha1/index.ts';
import {
  groupPodOwners,
  type KubeClient,
  listTokenSecrets,
  parseTime,
  tokenLifetimes,
  unreadySince,
} from '../../../pkg/kube/index.ts';
import { isTokenOf, type ServiceAccountKey } from '../../../pkg/pki/index.ts';
import type { OldTokens, TokenHolder } from '../../rotation/keys/observation.ts';
import { ownerText, parseOwner, readRollout } from '../observe/workloads.ts';

/** Finds the pods and Secrets that may hold a token of the old key. Before the switch, that is every pod with a token. */
export async function readOldTokens(
  client: KubeClient,
  { metadata, spec, status }: TalosOperation,
  old: ServiceAccountKey,
): Promise<OldTokens> {
  const { signingSince, convergedAt } = status.keyRotation ?? {};
  const [holders, secrets] = await Promise.all([
    listHolders(client, parseTime(signingSince) ?? Number.POSITIVE_INFINITY, Date.parse(metadata.creationTimestamp)),
    listTokenSecrets(client),
  ]);
  const restarts = spec.restartWorkloads === 'Rolling' && convergedAt !== undefined;
  return {
    holders: restarts ? await withRollouts(client, holders, Date.parse(convergedAt)) : holders,
    secrets: secrets.filter(({ token }) => isTokenOf(token, old)).map(({ name }) => name),
  };
}

async function listHolders(client: KubeClient, createdUntil: number, startedAt: number): Promise<TokenHolder[]> {
  const lifetimes = new Map<string, number[]>();
  const unreadyTimes = new Map<string, number>();
  const owners = await groupPodOwners(client, {}, (pod) => {
    const { namespace, name, creationTimestamp } = pod.metadata;
    const own = (parseTime(creationTimestamp) ?? 0) <= createdUntil ? tokenLifetimes(pod) : [];
    lifetimes.set(`${namespace}/${name}`, own);
    const since = unreadySince(pod);
    if (since !== undefined && since <= startedAt) unreadyTimes.set(`${namespace}/${name}`, since);
    return own.length > 0;
  });
  return owners.map((each) => {
    const times = each.pods.flatMap((pod) => unreadyTimes.get(`${each.namespace}/${pod}`) ?? []);
    return {
      owner: ownerText(each),
      pods: each.pods.length,
      restartable: each.restartable,
      lifetimes: [...new Set(each.pods.flatMap((pod) => lifetimes.get(`${each.namespace}/${pod}`) ?? []))],
      ...(times.length > 0 && { unready: { pods: times.length, since: Math.max(...times) } }),
    };
  });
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
