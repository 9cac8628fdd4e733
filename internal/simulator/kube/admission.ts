import { ROOT_CA_POLICY } from '../../../pkg/kube/index.ts';
import type { World } from '../world.ts';
import { AGE_COLUMN, NAME_COLUMN } from './columns.ts';
import type { Resource } from './resource.ts';
import { stored } from './stored.ts';

/** Validating admission policies and their bindings. They are stored; their expressions are not evaluated. */
export const ADMISSION: readonly Resource[] = [
  { kind: 'ValidatingAdmissionPolicy', plural: 'validatingadmissionpolicies' },
  { kind: 'ValidatingAdmissionPolicyBinding', plural: 'validatingadmissionpolicybindings' },
].map((names) =>
  stored({
    ...names,
    group: 'admissionregistration.k8s.io',
    version: 'v1',
    singular: names.kind.toLowerCase(),
    namespaced: false,
    shortNames: [],
    columns: [NAME_COLUMN, AGE_COLUMN],
  }),
);

/** Whether Ichor's policy denies kube-controller-manager's update of `kube-root-ca.crt` in this namespace. */
export function isRootCaProtected({ kubernetes }: World, namespace: string): boolean {
  return (
    kubernetes.bundledAt.has(namespace) &&
    ADMISSION.every((each) => kubernetes.storage.find(each, undefined, ROOT_CA_POLICY) !== undefined)
  );
}
