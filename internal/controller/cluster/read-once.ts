import { isKubeError, type KubeClient, type KubeRequest } from '../../../pkg/kube/index.ts';
import type { Management } from '../../store/kubernetes/index.ts';
import type { ControllerContext } from '../context.ts';

/**
 * A context that caches reads of the management cluster during one status refresh, because most checks read the same
 * Secrets. A write clears the cache, and nothing is cached while an operation may change those Secrets.
 */
export function readingOnce(context: ControllerContext, isIdle: () => boolean): ControllerContext {
  const client = rememberingClient(context.client, isIdle);
  const shared = context.management;
  const management: Management = {
    ...{ client, namespace: shared.namespace, context: shared.context },
    followRotation: (key, state) => shared.followRotation(key, state),
    isOwnBundle: (key) => shared.isOwnBundle(key),
    [Symbol.dispose]() {},
  };
  return { ...context, client, management };
}

function rememberingClient(client: KubeClient, isIdle: () => boolean): KubeClient {
  const answers = new Map<string, Promise<unknown>>();
  return {
    ...client,
    async request<T>(request: KubeRequest): Promise<T> {
      if (request.method !== 'GET' || !isIdle()) return client.request<T>(request).finally(() => answers.clear());
      const key = JSON.stringify([request.path, request.query, request.reply]);
      const answer = answers.getOrInsertComputed(key, () => client.request(request));
      try {
        return structuredClone(await answer) as T;
      } catch (error) {
        // Drop a failed read from the cache, but keep "not found": most of the Secrets that a refresh reads do not
        // exist.
        if (!isKubeError(error, 'not-found')) answers.delete(key);
        throw error;
      }
    },
  };
}
