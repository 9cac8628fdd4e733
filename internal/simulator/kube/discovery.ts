import { KUBERNETES_VERSION } from './nodes.ts';
import { groupVersions, RESOURCES } from './registry.ts';
import type { ApiReply } from './request.ts';
import { apiVersionOf, type Resource } from './resource.ts';

/** Answers the API discovery requests that Ichor sends. The lab serves the full discovery that kubectl needs. */
export function discover(path: string): ApiReply | undefined {
  if (path === '/version') return { status: 200, body: { gitVersion: KUBERNETES_VERSION } };
  const served = groupVersions().find(
    (each) => path === `/${each.group === '' ? 'api' : 'apis'}/${apiVersionOf(each)}`,
  );
  if (served === undefined) return undefined;
  const resources = RESOURCES.filter(({ group }) => group === served.group).map((resource) => ({
    name: resource.plural,
    namespaced: resource.namespaced,
    verbs: verbsOf(resource),
  }));
  return { status: 200, body: { kind: 'APIResourceList', resources } };
}

/** The verbs that a resource supports, derived from the handlers that it has. */
export function verbsOf(resource: Resource): string[] {
  return [
    ...(resource.create === undefined ? [] : ['create']),
    ...(resource.remove === undefined ? [] : ['delete']),
    'get',
    'list',
    ...(resource.update === undefined ? [] : ['patch', 'update']),
    'watch',
  ];
}
