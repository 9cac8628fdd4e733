// The two clusters of the comparison, behind one interface.
import { reachesEtcd } from '../../../internal/simulator/index.ts';
import type { KubeClient, KubeRequest } from '../../../pkg/kube/index.ts';
import { createApi } from '../../simulation/applications/world/api.ts';
import { NAMESPACE, type Site } from '../../simulation/applications/world/model.ts';

export const PODS = `/api/v1/namespaces/${NAMESPACE}/pods`;
export const CLAIMS = `/api/v1/namespaces/${NAMESPACE}/persistentvolumeclaims`;
export const BUDGETS = `/apis/policy/v1/namespaces/${NAMESPACE}/poddisruptionbudgets`;
export const VOLUMES = '/api/v1/persistentvolumes';
export const NODES = '/api/v1/nodes';

export interface Api {
  /** Sends a request, and rejects unless it succeeds. A patch is a merge patch. */
  send(method: KubeRequest['method'], path: string, body?: object): Promise<unknown>;
  list<T>(path: string): Promise<T[]>;
  /** Asks for an eviction, and returns the HTTP status, with the reason and message of a refusal. */
  evict(pod: string, isDryRun: boolean): Promise<string>;
}

type Send = (method: KubeRequest['method'], path: string, body?: object, alsoAccept?: number[]) => Promise<unknown>;

function apiOf(send: Send): Api {
  return {
    send,
    list: async (path) => Object(await send('GET', path)).items,
    async evict(name, isDryRun) {
      const deleteOptions = isDryRun ? { dryRun: ['All'] } : {};
      const body = {
        apiVersion: 'policy/v1',
        kind: 'Eviction',
        metadata: { name, namespace: NAMESPACE },
        deleteOptions,
      };
      const { code, reason, message } = Object(
        await send('POST', `${PODS}/${name}/eviction`, body, [400, 403, 404, 429, 500]),
      );
      return [code, reason, message].filter(Boolean).join(' ');
    },
  };
}

export function realApi(client: KubeClient): Api {
  return apiOf((method, path, body, alsoAccept) => {
    const contentType = method === 'PATCH' ? 'application/merge-patch+json' : 'application/json';
    return client.request({ method, path, ...(body && { body, contentType }), alsoAccept, doing: `${method} ${path}` });
  });
}

/** A control plane of the world that can answer now. */
export const serverOf = ({ world }: Site) => world.planes().find((plane) => plane.isUp && reachesEtcd(world, plane));

/** The world as Ichor sees it in the search. */
export function worldApi(site: Site): Api {
  const answer = createApi(site);
  return apiOf(async (method, path, body, alsoAccept = []) => {
    const reply = answer(site.world, serverOf(site), { method, path, query: {}, body });
    if (reply.status < 300 || alsoAccept.includes(reply.status)) return reply.body;
    throw new Error(`the world answered ${method} ${path} with ${JSON.stringify(reply.body)}`);
  });
}
