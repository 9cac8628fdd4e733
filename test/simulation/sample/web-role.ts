import { answer, type World } from '../../../internal/simulator/index.ts';

const apiGroup = 'rbac.authorization.k8s.io';

/** The request that binds a role to the service account of `default/web`, so that it may use the API. */
export const BIND_WEB_ROLE = {
  method: 'POST',
  path: `/apis/${apiGroup}/v1/namespaces/default/rolebindings`,
  body: {
    apiVersion: `${apiGroup}/v1`,
    kind: 'RoleBinding',
    metadata: { name: 'web' },
    roleRef: { apiGroup, kind: 'ClusterRole', name: 'view' },
    subjects: [{ kind: 'ServiceAccount', namespace: 'default', name: 'default' }],
  },
} as const;

export function giveWebARole(world: World): void {
  answer(world, world.planes()[0], { ...BIND_WEB_ROLE, query: {} });
}
