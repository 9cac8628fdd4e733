// The simulated Kubernetes API, exported for the lab to serve over sockets.

export { verbsOf } from './discovery.ts';
export { type Change, createHistory, type History } from './history.ts';
export { KUBERNETES_VERSION } from './nodes.ts';
export { groupVersions, RESOURCES, REVIEW_GROUPS, resourceAt } from './registry.ts';
export { type ApiReply, type ApiRequest, type ApiUser, failure, notServed } from './request.ts';
export { apiVersionOf, type Column, qualifiedName, type Resource, type ResourceType } from './resource.ts';
export { type Route, routeOf } from './route.ts';
export { type Selection, selectionOf } from './selection.ts';
export { notAllowed } from './verbs.ts';
export { historyOf } from './watched.ts';
