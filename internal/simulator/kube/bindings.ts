import { AGE_COLUMN, NAME_COLUMN } from './columns.ts';
import type { Resource } from './resource.ts';
import { stored } from './stored.ts';

/** RBAC bindings. They are stored, and grant nothing. */
export const BINDINGS: readonly Resource[] = ['ClusterRoleBinding', 'RoleBinding'].map((kind) =>
  stored({
    kind,
    group: 'rbac.authorization.k8s.io',
    version: 'v1',
    plural: `${kind.toLowerCase()}s`,
    singular: kind.toLowerCase(),
    namespaced: kind === 'RoleBinding',
    shortNames: [],
    columns: [NAME_COLUMN, AGE_COLUMN],
  }),
);
