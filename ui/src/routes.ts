import { useEffect, useState, useSyncExternalStore } from 'react';
import type { ClusterRef, OperationRef } from './api/client.ts';

export type Route =
  | { readonly page: 'clusters' | 'policies' | 'unknown' }
  | { readonly page: 'cluster'; readonly target: ClusterRef }
  | { readonly page: 'operation'; readonly target: OperationRef };

/** Stands for the empty namespace of a cluster directory. No Kubernetes namespace can have this name. */
const NO_NAMESPACE = '-';

export function clusterPath({ namespace, cluster }: ClusterRef): string {
  return `/clusters/${encodeURIComponent(namespace || NO_NAMESPACE)}/${encodeURIComponent(cluster)}`;
}

export function operationPath(target: OperationRef): string {
  return `${clusterPath(target)}/operations/${encodeURIComponent(target.name)}`;
}

export function routeOf(path: string): Route {
  if (path === '/') return { page: 'clusters' };
  if (path === '/policies') return { page: 'policies' };
  const [, namespace, cluster, name] = /^\/clusters\/([^/]+)\/([^/]+)(?:\/operations\/([^/]+))?\/?$/.exec(path) ?? [];
  if (namespace === undefined || cluster === undefined) return { page: 'unknown' };
  try {
    const target = { namespace: namespace === NO_NAMESPACE ? '' : namespace, cluster: decodeURIComponent(cluster) };
    return name === undefined ? { page: 'cluster', target } : { page: 'operation', target: { ...target, name } };
  } catch {
    return { page: 'unknown' };
  }
}

/** What a link tells the page that it opens. */
export interface Arrival {
  /** The cluster's page opens a leak response for these secrets. */
  readonly leaked: readonly string[];
}

declare module 'react-aria-components' {
  interface RouterConfig {
    routerOptions: Arrival;
  }
}

export function navigate(path: string, arrival?: Arrival): void {
  history.pushState(arrival, '', path);
  dispatchEvent(new PopStateEvent('popstate'));
  scrollTo(0, 0);
}

/** What the link to this page has told it. A reload or the Back button does not repeat it. */
export function useArrival(): Arrival | undefined {
  const [arrival] = useState(() => (history.state as Arrival | null) ?? undefined);
  useEffect(() => history.replaceState(null, ''), []);
  return arrival;
}

function subscribe(onChange: () => void): () => void {
  addEventListener('popstate', onChange);
  return () => removeEventListener('popstate', onChange);
}

export function usePath(): string {
  return useSyncExternalStore(subscribe, () => location.pathname);
}
