import { isKubeError, type KubeClient, type KubeObject, listAll } from '../../../pkg/kube/index.ts';
import { type Certificate, parseCertificates } from '../../../pkg/pki/index.ts';
import type { AccessItem } from '../../rotation/access/model.ts';
import { signedBy } from '../observe/machine.ts';
import type { HeldByNode } from './node-certificates.ts';

interface SecretObject extends KubeObject {
  readonly data?: Readonly<Record<string, string>>;
}

/** Bootstrap tokens other than these IDs. The ID is the public half of a token. */
export async function bootstrapTokens(client: KubeClient, knownIds: readonly string[]): Promise<AccessItem[]> {
  const { items } = await listAll<SecretObject>(client, {
    path: '/api/v1/namespaces/kube-system/secrets',
    query: { fieldSelector: 'type=bootstrap.kubernetes.io/token' },
    doing: 'list the bootstrap tokens',
  });
  return items
    .filter(({ metadata }) => !knownIds.some((id) => metadata.name === `bootstrap-token-${id}`))
    .map(({ metadata, data }) => ({
      kind: 'bootstrap-token',
      name: `kube-system/${metadata.name}`,
      detail: `groups ${decoded(data?.['auth-extra-groups']) || 'system:bootstrappers'}, expires ${decoded(data?.expiration) || 'never'}`,
    }));
}

/** Long-lived service-account tokens. Only their metadata is read. */
export async function tokenSecrets(client: KubeClient): Promise<AccessItem[]> {
  const { items } = await listAll<KubeObject>(client, {
    path: '/api/v1/secrets',
    query: { fieldSelector: 'type=kubernetes.io/service-account-token' },
    metadataOnly: true,
    doing: 'list the token Secrets',
  });
  return items.map(({ metadata }) => ({
    kind: 'token-secret',
    name: `${metadata.namespace}/${metadata.name}`,
    detail: `token of the ServiceAccount ${metadata.annotations?.['kubernetes.io/service-account.name'] ?? '(unnamed)'}`,
  }));
}

/** Lists the Talos ServiceAccounts. Talos issues them a new certificate after every rotation. */
export async function talosServiceAccounts(client: KubeClient): Promise<AccessItem[]> {
  const list = listAll<KubeObject & { readonly spec?: { readonly roles?: unknown } }>(client, {
    path: '/apis/talos.dev/v1alpha1/serviceaccounts',
    doing: 'list the Talos service accounts',
  });
  const { items } = await list.catch((error: unknown) => {
    if (isKubeError(error, 'discovery') && error.status === 404) return { items: [] };
    throw error;
  });
  return items.map(({ metadata, spec }) => ({
    kind: 'talos-service-account',
    name: `${metadata.namespace}/${metadata.name}`,
    detail: `roles ${Array.isArray(spec?.roles) ? spec.roles.join(', ') : 'none'}`,
  }));
}

interface SigningRequest extends KubeObject {
  readonly spec: { readonly signerName: string; readonly username?: string };
  readonly status?: { readonly certificate?: string };
}

/** What is needed to distinguish a node's own certificate from one that someone else requested in its name. */
export interface NodeEvidence {
  readonly holds: HeldByNode;
  /** The Kubernetes CAs in use. A node's earlier certificate from another CA no longer works. */
  readonly authorities: readonly Certificate[];
}

/**
 * Certificates from the cluster's own signers, except those that a Node requested for itself or that its kubelet uses.
 * Anyone with a bootstrap token can get one in a Node's name. Kubernetes keeps the requests for an hour.
 */
export async function issuedCertificates(
  client: KubeClient,
  nodes: readonly string[],
  evidence?: NodeEvidence,
): Promise<AccessItem[]> {
  const { items } = await listAll<SigningRequest>(client, {
    path: '/apis/certificates.k8s.io/v1/certificatesigningrequests',
    doing: 'list the certificate signing requests',
  });
  const subjects = new Map(nodes.map((name) => [`O=system:nodes, CN=system:node:${name}`, name]));
  const found = items.map(async ({ metadata, spec, status }): Promise<AccessItem[]> => {
    if (!spec.signerName.startsWith('kubernetes.io/') || !status?.certificate) return [];
    const leaf = leafOf(decoded(status.certificate));
    const node = subjects.get(leaf?.subject ?? '');
    if (leaf !== undefined && node !== undefined) {
      const isDead = evidence?.authorities.every((ca) => !signedBy(leaf, ca));
      if (spec.username === `system:node:${node}` || isDead || (await evidence?.holds(node, leaf.fingerprint)))
        return [];
    }
    const requester = `${spec.username ?? 'an unknown user'}${node === undefined ? '' : ` and not known to be on ${node}`}`;
    const expires = leaf === undefined ? 'at an unknown time' : new Date(leaf.notAfter).toISOString().slice(0, 10);
    const detail = `${leaf?.subject ?? 'an unreadable certificate'}, requested by ${requester}, expires ${expires}`;
    return [{ kind: 'certificate', name: metadata.name, detail }];
  });
  return (await Promise.all(found)).flat();
}

function leafOf(pem: string): Certificate | undefined {
  try {
    return parseCertificates(pem, 'an issued certificate')[0];
  } catch {
    // An unreadable certificate is still listed, so it cannot hide itself or the others.
    return undefined;
  }
}

interface Binding extends KubeObject {
  readonly roleRef?: { readonly kind: string; readonly name: string };
  readonly subjects?: readonly { readonly kind: string; readonly name: string; readonly namespace?: string }[] | null;
}

/** Every subject that is bound to cluster-admin, except system:masters, which needs no binding. */
export async function adminBindings(client: KubeClient): Promise<AccessItem[]> {
  const lists = await Promise.all(
    ['clusterrolebindings', 'rolebindings'].map((plural) =>
      listAll<Binding>(client, { path: `/apis/rbac.authorization.k8s.io/v1/${plural}`, doing: `list the ${plural}` }),
    ),
  );
  return lists
    .flatMap(({ items }) => items)
    .filter(({ roleRef }) => roleRef?.kind === 'ClusterRole' && roleRef.name === 'cluster-admin')
    .flatMap(({ metadata, subjects }) =>
      (subjects ?? [])
        .filter(({ kind, name }) => kind !== 'Group' || name !== 'system:masters')
        .map(({ kind, name, namespace }) => ({
          kind: 'cluster-admin' as const,
          name: `${kind} ${namespace ? `${namespace}/` : ''}${name}`,
          detail: metadata.namespace
            ? `RoleBinding ${metadata.namespace}/${metadata.name}`
            : `ClusterRoleBinding ${metadata.name}`,
        })),
    );
}

function decoded(base64: string | undefined): string {
  return Buffer.from(base64 ?? '', 'base64').toString();
}
