import { type Fingerprint, jwkFingerprint, Secret, type Token } from '../../pki/index.ts';
import type { ConfigMapObject, PodObject } from '../objects.ts';
import { type KubeClient, pathOf } from '../transport/client.ts';
import { listAll } from '../transport/lists.ts';
import { isFinished, volumePath } from './pods.ts';

const AUTHENTICATION = 'authentication.k8s.io/v1';

/** The shortest token lifetime that an API server grants and, below it, the default lifetime of a projected token. */
const SHORTEST_SECONDS = 600;
const DEFAULT_SECONDS = 3_600;

/** Fingerprints of the service-account keys that this API server accepts. */
export async function readTokenKeys(client: KubeClient): Promise<Fingerprint[]> {
  const text = await client.request<string>({
    method: 'GET',
    path: '/openid/v1/jwks',
    reply: 'text',
    fresh: true,
    doing: 'read the JWKS',
  });
  return JSON.parse(text).keys.map(jwkFingerprint);
}

/** A ten-minute token for a service account, signed by this API server. */
export async function requestToken(client: KubeClient, namespace: string, account: string): Promise<Token> {
  const { status } = await client.request<{ status: { token: string } }>({
    method: 'POST',
    path: pathOf('api', 'v1', 'namespaces', namespace, 'serviceaccounts', account, 'token'),
    body: { apiVersion: AUTHENTICATION, kind: 'TokenRequest', spec: { expirationSeconds: SHORTEST_SECONDS } },
    contentType: 'application/json',
    fresh: true,
    doing: `request a token for ${namespace}/${account}`,
  });
  return Secret.of('bearer-token', status.token);
}

/** Whether this API server authenticates the token. */
export async function acceptsToken(client: KubeClient, token: Token): Promise<boolean> {
  const { status } = await client.request<{ status: { authenticated?: boolean } }>({
    method: 'POST',
    path: `/apis/${AUTHENTICATION}/tokenreviews`,
    body: { apiVersion: AUTHENTICATION, kind: 'TokenReview', spec: { token: token.expose() } },
    contentType: 'application/json',
    fresh: true,
    doing: 'review a token',
  });
  return status.authenticated === true;
}

/** The long-lived token Secrets, by `namespace/name`. Nothing renews them. */
export async function listTokenSecrets(
  client: KubeClient,
): Promise<{ readonly name: string; readonly token: Token }[]> {
  const { items } = await listAll<ConfigMapObject>(client, {
    path: '/api/v1/secrets',
    query: { fieldSelector: 'type=kubernetes.io/service-account-token' },
    doing: 'list the token Secrets',
  });
  return items.map(({ metadata, data }) => ({
    name: `${metadata.namespace}/${metadata.name}`,
    token: Secret.of('bearer-token', Buffer.from(data?.token ?? '', 'base64').toString()),
  }));
}

/** The requested lifetimes, in seconds, of the tokens that the kubelet projects into a live pod. */
export function tokenLifetimes(pod: PodObject): number[] {
  if (isFinished(pod) || pod.metadata.deletionTimestamp !== undefined) return [];
  return (pod.spec.volumes ?? [])
    .flatMap(({ projected }) => projected?.sources ?? [])
    .flatMap(({ serviceAccountToken: token }) =>
      token === undefined ? [] : [token.expirationSeconds ?? DEFAULT_SECONDS],
    );
}

/** Where the kubelet keeps a pod's projected tokens on its node. */
export function tokenPaths({ metadata, spec }: PodObject): string[] {
  return (spec.volumes ?? []).flatMap(({ name, projected }) =>
    (projected?.sources ?? []).flatMap(({ serviceAccountToken: token }) =>
      token ? `${volumePath(metadata.uid, 'projected', name)}/${token.path}` : [],
    ),
  );
}
