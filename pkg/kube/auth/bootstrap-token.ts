import { bootstrapTokenId, Secret, type TokenProbe } from '../../pki/index.ts';
import type { ConfigMapObject } from '../objects.ts';
import { type CallOptions, type KubeClient, pathOf } from '../transport/client.ts';
import { isKubeError } from '../transport/errors.ts';
import { listAll } from '../transport/lists.ts';

const SECRETS = ['api', 'v1', 'namespaces', 'kube-system', 'secrets'] as const;
const TYPE = 'bootstrap.kubernetes.io/token';

const NODE_GROUP = 'system:bootstrappers:nodes';

/**
 * The annotation that Talos 1.13 and later puts on objects that it creates from its manifests. In every version, those
 * objects also have Talos as their field manager.
 */
const INVENTORY = { annotation: 'config.k8s.io/owning-inventory', name: 'talos-bootstrap-manifests-inventory' };
const FIELD_MANAGER = 'talos';

/** The name of a bootstrap token's Secret in kube-system. The name contains only the public token ID. */
export function bootstrapSecretName(token: Secret<'token'>): string {
  return `bootstrap-token-${bootstrapTokenId(token)}`;
}

/** Builds a bootstrap token's Secret as Talos creates it. The result contains the token in plain text. */
export function bootstrapSecret(token: Secret<'token'>): object {
  const [id = '', secret = ''] = token.expose().split('.');
  return {
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: { name: bootstrapSecretName(token), namespace: 'kube-system' },
    type: TYPE,
    stringData: {
      'token-id': id,
      'token-secret': secret,
      'usage-bootstrap-authentication': 'true',
      'auth-extra-groups': NODE_GROUP,
    },
  };
}

/** Whether the token's Secret exists. `different` means that it has this ID with another value. */
export async function readBootstrapSecret(
  client: KubeClient,
  token: Secret<'token'>,
  options?: CallOptions,
): Promise<'present' | 'absent' | 'different'> {
  const name = bootstrapSecretName(token);
  try {
    const path = pathOf(...SECRETS, name);
    const { data } = await client.request<ConfigMapObject>({ method: 'GET', path, doing: `read ${name}`, ...options });
    const parts = [data?.['token-id'], data?.['token-secret']].map((part) => Buffer.from(part ?? '', 'base64'));
    return token.equals(Secret.of('token', parts.join('.'))) ? 'present' : 'different';
  } catch (error) {
    if (isKubeError(error, 'not-found')) return 'absent';
    throw error;
  }
}

/** A bootstrap token that API servers accept. */
export interface ListedBootstrapToken {
  readonly token: Secret<'token'>;
  /** Whether Talos created the token's Secret from `cluster.token` in a machine config. */
  readonly isFromTalos: boolean;
}

/** The well-formed bootstrap tokens whose Secrets exist and are not being deleted. */
export async function listBootstrapTokens(client: KubeClient): Promise<ListedBootstrapToken[]> {
  const { items } = await listAll<ConfigMapObject>(client, {
    path: pathOf(...SECRETS),
    query: { fieldSelector: `type=${TYPE}` },
    doing: 'list the bootstrap tokens',
  });
  return items.flatMap(({ metadata, data = {} }) => {
    const field = (name: string): string => Buffer.from(data[name] ?? '', 'base64').toString();
    const text = `${field('token-id')}.${field('token-secret')}`;
    const isValid =
      /^[a-z0-9]{6}\.[a-z0-9]{16}$/.test(text) && metadata.name === `bootstrap-token-${field('token-id')}`;
    if (!isValid || metadata.deletionTimestamp !== undefined) return [];
    const { managedFields = [] } = metadata as { readonly managedFields?: readonly { readonly manager?: string }[] };
    const isMarked =
      metadata.annotations?.[INVENTORY.annotation] === INVENTORY.name ||
      managedFields.some(({ manager }) => manager === FIELD_MANAGER);
    // Secrets from the user's extra manifests get the same annotation and field manager, so also check that the data is
    // exactly what Talos writes.
    const isFromTalos = isMarked && field('auth-extra-groups') === NODE_GROUP && Object.keys(data).length === 4;
    return [{ token: Secret.of('token', text), isFromTalos }];
  });
}

/** Creates the token's Secret. An existing one is left as it is. */
export async function createBootstrapSecret(
  client: KubeClient,
  token: Secret<'token'>,
  options?: CallOptions,
): Promise<void> {
  try {
    await client.request({
      method: 'POST',
      path: pathOf(...SECRETS),
      body: bootstrapSecret(token),
      contentType: 'application/json',
      doing: `create ${bootstrapSecretName(token)}`,
      ...options,
    });
  } catch (error) {
    if (!isKubeError(error, 'already-exists')) throw error;
  }
}

/** Deletes the token's Secret. Idempotent. */
export async function deleteBootstrapSecret(
  client: KubeClient,
  token: Secret<'token'>,
  options?: CallOptions,
): Promise<void> {
  const name = bootstrapSecretName(token);
  try {
    await client.request({ method: 'DELETE', path: pathOf(...SECRETS, name), doing: `delete ${name}`, ...options });
  } catch (error) {
    if (!isKubeError(error, 'not-found')) throw error;
  }
}

/**
 * Asks an API server who the client's credentials belong to, over a new connection. A server that has just started
 * refuses every bootstrap token until its cache of Secrets is filled, so check that it accepts the current one too.
 */
export async function probeCredentials(client: KubeClient, options?: CallOptions): Promise<TokenProbe> {
  try {
    const { status } = await client.request<{ status?: { userInfo?: { username?: string } } }>({
      method: 'POST',
      path: '/apis/authentication.k8s.io/v1/selfsubjectreviews',
      body: { apiVersion: 'authentication.k8s.io/v1', kind: 'SelfSubjectReview' },
      contentType: 'application/json',
      doing: 'review a token',
      ...options,
      fresh: true,
    });
    return { outcome: 'accepted', message: `authenticated as ${status?.userInfo?.username}` };
  } catch (error) {
    if (!isKubeError(error)) throw error;
    if (error.status === 401) return { outcome: 'refused', message: 'HTTP 401' };
    // A 403 means that authentication succeeded, because authorization runs after it.
    if (error.status === 403) return { outcome: 'accepted', message: 'HTTP 403' };
    const isUnreachable = error.status === undefined && isKubeError(error, 'unreachable', 'timeout');
    return { outcome: isUnreachable ? 'unreachable' : 'unknown', message: error.message };
  }
}
