import { parse } from '@marcbachmann/cel-js';
import { type KubeObject, ROOT_CA_BUNDLE_ANNOTATION, ROOT_CA_POLICY } from '../../../pkg/kube/index.ts';
import type { RootCaFile } from '../root-ca.ts';
import type { World } from '../world.ts';
import { AGE_COLUMN, NAME_COLUMN } from './columns.ts';
import type { Resource } from './resource.ts';
import { once } from './shared.ts';
import { stored } from './stored.ts';

/** Validating admission policies and their bindings. They are stored, and only Ichor's is evaluated. */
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

interface Policy extends KubeObject {
  readonly spec: { readonly validations: readonly { readonly expression: string; readonly message?: string }[] };
}

const compiled = once((expression) => parse(expression));

/** The message with which Ichor's policy denies this update of a namespace's `kube-root-ca.crt`, if it does. */
export function whyRootCaIsDenied({ kubernetes }: World, namespace: string, next: RootCaFile): string | undefined {
  const [policy, binding] = ADMISSION.map((each) => kubernetes.storage.find(each, undefined, ROOT_CA_POLICY));
  if (policy === undefined || binding === undefined) return undefined;
  const before = { pem: kubernetes.rootCas.get(namespace) ?? '', bundledAt: kubernetes.bundledAt.get(namespace) };
  const objects = { object: asObject(next), oldObject: asObject(before) };
  const denying = (policy as Policy).spec.validations.find(({ expression }) => compiled(expression)(objects) === false);
  return denying && (denying.message ?? `failed expression: ${denying.expression}`);
}

function asObject({ pem, bundledAt }: RootCaFile): object {
  const metadata = bundledAt === undefined ? {} : { annotations: { [ROOT_CA_BUNDLE_ANNOTATION]: bundledAt } };
  return { metadata, data: { 'ca.crt': pem } };
}
