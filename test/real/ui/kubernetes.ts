import { hash } from 'node:crypto';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { CA_TARGETS } from '../../../api/v1alpha1/index.ts';
import {
  ROTATION_POLICY,
  TALOS_CLUSTER,
  TALOS_MACHINE,
  TALOS_OPERATION,
  type TalosCluster,
} from '../../../api/v1alpha1/resources/index.ts';
import { startInformer } from '../../../internal/controller/informer.ts';
import { createConnections } from '../../../internal/engine/connections.ts';
import { createKubernetesFleet } from '../../../internal/operations/fleet/kubernetes.ts';
import { createKubernetesAccess } from '../../../internal/server/access/kubernetes.ts';
import type { TlsFiles } from '../../../internal/server/listener.ts';
import { startServer } from '../../../internal/server/server.ts';
import { type ObjectName, type ObjectType, objectsOf } from '../../../internal/store/kubernetes/index.ts';
import { createSilentLogger } from '../../../internal/telemetry/index.ts';
import { createSystemClock } from '../../../pkg/clock/index.ts';
import type { KubeClient } from '../../../pkg/kube/index.ts';
import { createCa, issueLeaf } from '../../../pkg/pki/index.ts';
import { builtIchor } from '../../support/built-ichor.ts';
import type { ManagementCluster } from '../controller/management.ts';

const rule = (verbs: string[], resources: string[]) => ({ apiGroups: ['ichor.maesh.dev'], verbs, resources });

/** The rights that docs/reference/wire-api.md lists. */
export const VIEWER: object[] = [
  rule(['get', 'list', 'watch'], ['talosclusters', 'talosoperations', 'rotationpolicies']),
];
export const OPERATOR: object[] = [
  ...VIEWER,
  rule(['create', 'patch', 'delete', 'acknowledge'], ['talosoperations']),
  rule(['approve'], ['rotationpolicies']),
];

export function secretReader(name: string): object {
  return { apiGroups: [''], verbs: ['get'], resources: ['secrets'], resourceNames: [name] };
}

/** Creates a service account with these rights in its namespace, and returns a token. */
export async function createUser(
  client: KubeClient,
  { namespace, name }: ObjectName,
  rules: object[],
): Promise<string> {
  const create = (apiVersion: string, kind: string, fields: Record<string, unknown>) =>
    objectsOf(client, { apiVersion, kind, plural: `${kind.toLowerCase()}s` }, namespace).create(name, fields);
  await create('rbac.authorization.k8s.io/v1', 'Role', { rules });
  await create('rbac.authorization.k8s.io/v1', 'RoleBinding', {
    roleRef: { kind: 'Role', name },
    subjects: [{ kind: 'ServiceAccount', namespace, name }],
  });
  await create('v1', 'ServiceAccount', {});
  return tokenFor(client, { namespace, name });
}

export async function tokenFor(client: KubeClient, { namespace, name }: ObjectName): Promise<string> {
  const { status } = await client.request<{ status: { token: string } }>({
    method: 'POST',
    path: `/api/v1/namespaces/${namespace}/serviceaccounts/${name}/token`,
    body: { spec: {} },
    contentType: 'application/json',
    doing: 'create a token',
  });
  return status.token;
}

export async function writeTlsFiles(directory: string): Promise<TlsFiles & { ca: string }> {
  const now = Date.now();
  const ca = await createCa('kubernetes', { now });
  const { certificate, key } = await issueLeaf(ca, {
    subject: { cn: 'ichor-ui' },
    usages: ['server'],
    ips: ['127.0.0.1'],
    now,
  });
  const files = { certFile: join(directory, 'ui.crt'), keyFile: join(directory, 'ui.key'), ca: ca.certificate.pem };
  await writeFile(files.certFile, certificate.pem);
  await writeFile(files.keyFile, key.expose(), { mode: 0o600 });
  return files;
}

/** The controller's UI server without its reconcilers, so that objects keep the status that the caller gives them. */
export async function serveObjects(
  { management, plane }: ManagementCluster,
  namespace?: string,
): Promise<AsyncDisposable & { url: string; ca: string }> {
  const uiDirectory = join(await builtIchor({ withUi: true }), '..', 'ui');
  const stopping = new AbortController();
  const shared = {
    client: management.client,
    clock: createSystemClock(),
    log: createSilentLogger(),
    signal: stopping.signal,
  };
  const fleet = createKubernetesFleet({
    namespaces: namespace === undefined ? undefined : [namespace],
    management,
    clock: shared.clock,
    clusters: startInformer(TALOS_CLUSTER, shared),
    machines: startInformer(TALOS_MACHINE, shared),
    operations: startInformer(TALOS_OPERATION, shared),
    policies: startInformer(ROTATION_POLICY, shared),
  });
  const tls = await writeTlsFiles(plane.directory);
  const access = createKubernetesAccess(shared.client, shared.log);
  const server = await startServer({
    ...shared,
    fleet,
    access,
    uiDirectory,
    address: { host: '127.0.0.1', port: 0, tls },
    connections: createConnections(),
    version: '1.2.3',
  });
  return {
    url: `https://127.0.0.1:${server.port}`,
    ca: tls.ca,
    async [Symbol.asyncDispose]() {
      stopping.abort();
      await server[Symbol.asyncDispose]();
    },
  };
}

export function inDays(days: number): string {
  return new Date(Date.now() + days * 86_400_000).toISOString();
}

export async function createWithStatus(
  client: KubeClient,
  type: ObjectType,
  { namespace, name }: ObjectName,
  { spec, status }: { spec: object; status: object },
): Promise<void> {
  const objects = objectsOf<TalosCluster>(client, type, namespace);
  await objects.replaceStatus(await objects.create(name, { spec }), {
    observedGeneration: 1,
    conditions: [],
    ...status,
  });
}

export function condition(type: string, status: string, reason: string, message: string): object {
  return { type, status, reason, message, lastTransitionTime: inDays(0) };
}

/** A TalosCluster with no bundle and no running nodes. `holding` maps the conditions that are true to their messages. */
export function createCluster(
  client: KubeClient,
  at: ObjectName,
  { ageDays = 400, holding = {}, ready }: { ageDays?: number; ready?: object; holding?: Record<string, string> } = {},
): Promise<void> {
  const certificates = CA_TARGETS.map((name, index) => {
    const age = index < 2 ? ageDays / 3 : ageDays;
    return {
      name,
      fingerprint: hash('sha256', at.name + name),
      notBefore: inDays(-age),
      notAfter: inDays(3_650 - age),
    };
  });
  const conditions = Object.entries(holding).map(([type, message]) => condition(type, 'True', type, message));
  if (ready !== undefined) conditions.push(ready);
  const findings = [
    { kind: 'Exposed', message: holding.SecretsExposed },
    { kind: 'Drift', message: holding.Drifted },
  ].filter(({ message }) => message !== undefined);
  const spec = { endpoints: ['127.0.0.1'], bundleSecretRef: { name: `${at.name}-bundle` } };
  return createWithStatus(client, TALOS_CLUSTER, at, {
    spec,
    status: { observedAt: inDays(0), certificates, conditions, findings },
  });
}

export function createMachine(
  client: KubeClient,
  { namespace, name }: ObjectName,
  hostname: string,
  conditions: object[] = [],
): Promise<void> {
  const role = hostname.startsWith('cp') ? 'controlplane' : 'worker';
  const status = { nodeName: hostname, role, address: '127.0.0.1', talosVersion: '1.14.1', conditions };
  return createWithStatus(
    client,
    TALOS_MACHINE,
    { namespace, name: `${name}-${hostname}` },
    { spec: { clusterRef: { name }, hostname }, status },
  );
}
