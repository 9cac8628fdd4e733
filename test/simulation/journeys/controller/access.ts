import { EventEmitter, on } from 'node:events';
import type { ManagementApi } from '../../../../internal/lab/management/api.ts';
import type { Route } from '../../../../internal/simulator/kube/index.ts';
import { type KubeClient, KubeError, type KubeErrorKind } from '../../../../pkg/kube/index.ts';

const KINDS: Readonly<Record<string, KubeErrorKind>> = {
  NotFound: 'not-found',
  Conflict: 'conflict',
  AlreadyExists: 'already-exists',
};

/** The controller's client. It uses no socket, so that virtual time can tell when the controller is idle. */
export function clientOf(api: ManagementApi): KubeClient {
  const server = 'https://management.simulated';
  return {
    server,
    async request<T>(request) {
      const { status, body } = api.answer({ ...request, query: request.query ?? {} });
      if (status < 300) return body as T;
      const { reason, message: found } = body as { reason: string; message: string };
      const kind = KINDS[reason] ?? 'invalid';
      throw new KubeError({ kind, server, doing: request.doing, found, outcome: 'not-done', status, reason });
    },
    watch: ({ path, resourceVersion, signal }) => watch(api, path, Number(resourceVersion), signal) as never,
    close() {},
  };
}

async function* watch(api: ManagementApi, path: string, after: number, signal?: AbortSignal) {
  const { resource, namespace } = api.routeOf(path) as Route;
  const changes = new EventEmitter();
  const events = on(changes, 'change', signal && { signal });
  let seen = after;
  function pass(): void {
    for (const { type, object } of api.history.since(resource, seen) ?? [])
      if (namespace === undefined || object.metadata.namespace === namespace) changes.emit('change', { type, object });
    seen = api.history.latest();
  }
  const unsubscribe = api.history.subscribe(pass);
  pass();
  try {
    for await (const [event] of events) yield structuredClone(event);
  } catch (error) {
    if (!signal?.aborted) throw error;
  } finally {
    unsubscribe();
  }
}
