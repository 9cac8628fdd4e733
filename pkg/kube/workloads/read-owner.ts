import type { KubeObject } from '../objects.ts';
import { parseTime } from '../times.ts';
import { type KubeClient, pathOf } from '../transport/client.ts';
import { isKubeError, unlessMissing } from '../transport/errors.ts';
import { restartableOwner, splitOwner } from './owner-name.ts';
import { readWorkload } from './workloads.ts';

/** A workload of any kind. */
export interface OwnerRef {
  /** `namespace/Kind/name` */
  readonly owner: string;
  /** Set unless the owner is a Deployment, StatefulSet or DaemonSet. */
  readonly apiVersion?: string | undefined;
}

/** The API of one workload. */
export interface OwnerApi {
  readonly hasScale: boolean;
  /** Reads the object or a subresource. `undefined` if it does not exist. */
  read<T>(...subresource: string[]): Promise<T | undefined>;
}

/** Finds a workload through discovery. `undefined` if its kind is not served. */
export async function discoverOwner(
  client: KubeClient,
  owner: string,
  apiVersion: string,
): Promise<OwnerApi | undefined> {
  const { namespace, kind, name } = splitOwner(owner);
  const group = [apiVersion.includes('/') ? 'apis' : 'api', ...apiVersion.split('/')];
  const get = <T>(...path: string[]): Promise<T | undefined> =>
    client.request<T>({ method: 'GET', path: pathOf(...group, ...path), doing: `read ${owner}` }).catch(unlessMissing);
  const { resources = [] } = (await get<{ resources?: { name: string; kind: string; namespaced: boolean }[] }>()) ?? {};
  const resource = resources.find((each) => each.kind === kind && !each.name.includes('/'));
  if (resource === undefined) return undefined;
  const path = [...(resource.namespaced ? ['namespaces', namespace] : []), resource.name, name];
  return {
    hasScale: resources.some((each) => each.name === `${resource.name}/scale`),
    read: (...subresource) => get(...path, ...subresource),
  };
}

/** When a workload was created, in ms since the epoch: Infinity if it is gone, and 0 if its API does not say. */
export async function readCreation(client: KubeClient, { owner, apiVersion = 'apps/v1' }: OwnerRef): Promise<number> {
  const timeOf = (found?: KubeObject): number =>
    found ? (parseTime(found.metadata.creationTimestamp) ?? 0) : Infinity;
  const name = restartableOwner(owner);
  if (name !== undefined) return timeOf(await readWorkload(client, name).catch(unlessMissing));
  try {
    const api = await discoverOwner(client, owner, apiVersion);
    return api === undefined ? 0 : timeOf(await api.read());
  } catch (error) {
    // Its conversion webhook may be down too.
    if (isKubeError(error) && (error.status ?? 0) >= 500) return 0;
    throw error;
  }
}
