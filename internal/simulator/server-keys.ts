import { createPublicKey, hash, type KeyObject } from 'node:crypto';
import { parseAllDocuments } from 'yaml';
import { talosMinor } from '../../pkg/machineconfig/index.ts';
import { parseServiceAccountKey, type ServiceAccountKey, signToken, verifiesToken } from '../../pkg/pki/index.ts';
import { type StorageKey, storageRulesOf } from './encryption.ts';
import { KUBERNETES_VERSION } from './kube/nodes.ts';
import type { ApiReply, ApiRequest } from './kube/request.ts';
import { once } from './kube/shared.ts';
import type { ApiServer, SimMachine } from './machine.ts';
import type { World } from './world.ts';

/** Where Talos writes the encryption config of kube-apiserver. */
export const ENCRYPTION_FILE = '/system/secrets/kubernetes/kube-apiserver/encryptionconfig.yaml';

const TOKEN_PATH = /^\/api\/v1\/namespaces\/([^/]+)\/serviceaccounts\/([^/]+)\/token$/;

/** The contents of `ENCRYPTION_FILE` for a machine config. */
export function encryptionFileOf(config: string): string {
  const resources = storageRulesOf(config).map(({ resources, keys }) => ({
    resources,
    providers: keys.map(providerOf),
  }));
  return JSON.stringify({ apiVersion: 'v1', kind: 'EncryptionConfig', resources });
}

const TOKEN_FILE = /^\/var\/lib\/kubelet\/pods\/([^/]+)\/volumes\/kubernetes\.io~projected\/[^/]+\/token$/;

/** The token that a node's kubelet has projected at this path, if it is the path of one. */
export function tokenFileOf({ kubelet: { tokens } }: SimMachine, path: string): string | undefined {
  const [, pod] = TOKEN_FILE.exec(path) ?? [];
  return (
    pod && tokens && signToken({ pod, iat: Math.floor(tokens.at / 1_000) }, tokenKeysOf(tokens.config).signer).expose()
  );
}

function providerOf({ provider, name, secret }: StorageKey): object {
  if (provider === 'kms') return { kms: { apiVersion: 'v2', name, endpoint: secret } };
  return { [provider]: provider === 'identity' ? {} : { keys: [{ name, secret }] } };
}

/** Answers the requests that depend on the keys an API server started with: metrics, JWKS and tokens. */
export function answerWithKeys(
  world: World,
  { plane, version }: SimMachine,
  { method, path, body }: ApiRequest,
): ApiReply | undefined {
  if (plane === undefined) return undefined;
  const server = plane.apiServer;
  if (path === '/metrics') return { status: 200, body: metricsOf(server, version) };
  if (path === '/openid/v1/jwks') {
    return {
      status: 200,
      body: JSON.stringify({ keys: publicKeysOf(server).map((key) => key.export({ format: 'jwk' })) }),
    };
  }
  if (method !== 'POST') return undefined;
  const { spec = {} } = Object(body) as { spec?: { token?: string; expirationSeconds?: number } };
  if (path === '/apis/authentication.k8s.io/v1/tokenreviews')
    return created('TokenReview', { authenticated: isSignedFor(server, spec.token ?? '') });
  const [, namespace, account] = TOKEN_PATH.exec(path) ?? [];
  if (account === undefined) return undefined;
  const iat = Math.floor(world.clock.now() / 1_000);
  const claims = {
    sub: `system:serviceaccount:${namespace}:${account}`,
    iat,
    exp: iat + (spec.expirationSeconds ?? 3_600),
  };
  return created('TokenRequest', { token: signToken(claims, tokenKeysOf(server.config).signer).expose() });
}

function created(kind: string, status: object): ApiReply {
  return { status: 201, body: { apiVersion: 'authentication.k8s.io/v1', kind, status } };
}

/**
 * The Kubernetes version for each Talos minor version that is too old to run the simulator's default. It is the newest
 * that this Talos supports, and appears only in the API server's metrics.
 */
const OLDER_KUBERNETES: Readonly<Record<number, string>> = { 9: 'v1.32.4', 10: 'v1.33.6' };

function metricsOf({ config, startedAt }: ApiServer, talos: string): string {
  const older = OLDER_KUBERNETES[talosMinor(talos)];
  return [
    ...(older
      ? []
      : [
          `apiserver_encryption_config_controller_last_config_info{hash="sha256:${hash('sha256', encryptionFileOf(config))}"} 1`,
        ]),
    `kubernetes_build_info{git_version="${older ?? KUBERNETES_VERSION}"} 1`,
    `process_start_time_seconds ${startedAt / 1_000}`,
    '',
  ].join('\n');
}

const tokenKeysOf = once((config): { readonly signer: ServiceAccountKey; readonly accepted: readonly string[] } => {
  const documents = parseAllDocuments(config).map((document) => document.toJS());
  const typed = documents.find((each) => each?.kind === 'KubeServiceAccountConfig');
  const legacy = documents.find((each) => each?.cluster?.serviceAccount)?.cluster.serviceAccount;
  const signer = parseServiceAccountKey(typed?.issuer.privateKey ?? atob(legacy.key));
  return { signer, accepted: [signer.publicKey, ...(typed?.accepted?.publicKeys ?? [])] };
});

function publicKeysOf({ config }: ApiServer): KeyObject[] {
  return tokenKeysOf(config).accepted.map((pem) => publicKeyOf(pem)());
}

/** Parses and caches a public key. The key is wrapped in a function, because `once` would otherwise freeze it. */
const publicKeyOf = once((pem) => {
  const key = createPublicKey(pem.replaceAll('EC PUBLIC', 'PUBLIC'));
  return () => key;
});

/** Whether one of the API server's service-account keys signed this token. The claims are not checked. */
function isSignedFor(server: ApiServer, token: string): boolean {
  return publicKeysOf(server).some((key) => verifiesToken(key, token));
}
