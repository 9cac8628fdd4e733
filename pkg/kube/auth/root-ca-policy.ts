import { type KubeClient, pathOf } from '../transport/client.ts';
import { isKubeError } from '../transport/errors.ts';

/** Name of the ValidatingAdmissionPolicy that protects the root CA bundle, and of its binding. */
export const ROOT_CA_POLICY = 'ichor-root-ca-bundle';

/** The annotation on a `kube-root-ca.crt` that holds the root CA bundle. Its value is the time of Ichor's last write. */
export const ROOT_CA_BUNDLE_ANNOTATION = 'ichor.maesh.dev/root-ca-bundle';

/**
 * Whether the admission policy that protects the root CA bundle is installed. `partial`: only the policy or only its
 * binding exists, or the policy has another rule. `unsupported`: the API is not served (before Kubernetes 1.30).
 */
export type RootCaPolicyState = 'present' | 'partial' | 'absent' | 'unsupported';

const GROUP = 'admissionregistration.k8s.io';

/**
 * The policy's CEL rule: the content of an annotated `kube-root-ca.crt` changes only together with the annotation.
 * kube-controller-manager keeps annotations when it resets the ConfigMap, so its update is denied. An update that
 * removes the annotation is allowed, and so is every create: new namespaces work while Ichor is not running.
 */
const KEEPS_BUNDLE = [
  ...['object', 'oldObject'].flatMap((each) => [
    `!has(${each}.metadata.annotations)`,
    `!('${ROOT_CA_BUNDLE_ANNOTATION}' in ${each}.metadata.annotations)`,
  ]),
  `object.metadata.annotations['${ROOT_CA_BUNDLE_ANNOTATION}'] != oldObject.metadata.annotations['${ROOT_CA_BUNDLE_ANNOTATION}']`,
  "object.data['ca.crt'] == oldObject.data['ca.crt']",
].join(' || ');

const OBJECTS = [
  {
    kind: 'ValidatingAdmissionPolicy',
    plural: 'validatingadmissionpolicies',
    spec: {
      failurePolicy: 'Ignore',
      matchConstraints: {
        resourceRules: [
          {
            apiGroups: [''],
            apiVersions: ['v1'],
            operations: ['UPDATE'],
            resources: ['configmaps'],
            resourceNames: ['kube-root-ca.crt'],
          },
        ],
      },
      validations: [
        { expression: KEEPS_BUNDLE, message: 'Ichor manages the CAs in this ConfigMap until the CA rotation ends' },
      ],
    },
  },
  {
    kind: 'ValidatingAdmissionPolicyBinding',
    plural: 'validatingadmissionpolicybindings',
    spec: { policyName: ROOT_CA_POLICY, validationActions: ['Deny'] },
  },
] as const;

interface PolicyObject {
  readonly spec?: { readonly validations?: readonly { readonly expression?: string }[] };
}

/** Reads whether the policy and its binding exist. */
export async function readRootCaPolicy(client: KubeClient): Promise<RootCaPolicyState> {
  const [policy, binding] = await Promise.all([send(client, 'GET', OBJECTS[0]), send(client, 'GET', OBJECTS[1])]);
  if (typeof policy === 'string' || typeof binding === 'string')
    return policy === binding ? (policy as RootCaPolicyState) : 'partial';
  return policy.spec?.validations?.[0]?.expression === KEEPS_BUNDLE ? 'present' : 'partial';
}

/** Creates the policy and its binding, or updates them. Idempotent. API servers enforce it a few seconds later. */
export async function createRootCaPolicy(client: KubeClient): Promise<void> {
  const metadata = { name: ROOT_CA_POLICY, labels: { 'app.kubernetes.io/managed-by': 'ichor' } };
  for (const { kind, plural, spec } of OBJECTS) {
    try {
      await client.request({
        method: 'POST',
        path: pathOf('apis', GROUP, 'v1', plural),
        body: { apiVersion: `${GROUP}/v1`, kind, metadata, spec },
        contentType: 'application/json',
        doing: `create the ${kind} ${ROOT_CA_POLICY}`,
      });
    } catch (error) {
      if (!isKubeError(error, 'already-exists')) throw error;
      await client.request({
        method: 'PATCH',
        path: pathOf('apis', GROUP, 'v1', plural, ROOT_CA_POLICY),
        body: { spec },
        contentType: 'application/merge-patch+json',
        doing: `update the ${kind} ${ROOT_CA_POLICY}`,
      });
    }
  }
}

/** Deletes the binding and the policy. Idempotent. */
export async function deleteRootCaPolicy(client: KubeClient): Promise<void> {
  for (const object of OBJECTS.toReversed()) await send(client, 'DELETE', object);
}

async function send(
  client: KubeClient,
  method: 'GET' | 'DELETE',
  { kind, plural }: (typeof OBJECTS)[number],
): Promise<PolicyObject | 'absent' | 'unsupported'> {
  try {
    return await client.request<PolicyObject>({
      method,
      path: pathOf('apis', GROUP, 'v1', plural, ROOT_CA_POLICY),
      doing: `${method === 'GET' ? 'read' : 'delete'} the ${kind} ${ROOT_CA_POLICY}`,
    });
  } catch (error) {
    if (isKubeError(error, 'not-found')) return 'absent';
    if (isKubeError(error, 'discovery') && error.status === 404) return 'unsupported';
    throw error;
  }
}
