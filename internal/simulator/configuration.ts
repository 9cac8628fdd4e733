import type { SecretsBundle } from '../../pkg/bundle/index.ts';
import { talosHas } from '../../pkg/machineconfig/index.ts';
import type { CertificateAndKey } from '../../pkg/pki/index.ts';
import { SERVER_TLS_BOOTSTRAP } from './kubelet-serving.ts';
import { VIRTUAL_IP } from './virtual-ip.ts';

/**
 * The format of a machine config. `legacy` has everything in the v1alpha1 document, `typed` has the Kubernetes secrets
 * in the typed documents of Talos 1.14, and `typed-etcd` also uses the etcd documents of Talos 1.15.
 */
export type GeneratedShape = 'legacy' | 'typed' | 'typed-etcd';

/** The config format that talosctl generates for a Talos version. */
export function shapeFor(version: string): GeneratedShape {
  if (talosHas(version, 'etcdDocuments')) return 'typed-etcd';
  return talosHas(version, 'kubernetesDocuments') ? 'typed' : 'legacy';
}

/** The options for generating a machine config. */
export interface ConfigurationOptions {
  readonly role: 'controlplane' | 'worker';
  readonly shape: GeneratedShape;
  readonly bundle: SecretsBundle;
  readonly hostname: string;
  /** The URL of the Kubernetes API. Defaults to one that does not resolve. */
  readonly endpoint?: string;
  /** The cluster name in the config. Defaults to `simulated`. */
  readonly clusterName?: string;
  /** The port of kube-apiserver on a control plane. It is written to the config only if it is not 6443. */
  readonly apiServerPort?: number | undefined;
  readonly kubeSpan?: boolean | undefined;
  readonly virtualIp?: boolean | undefined;
  readonly serverTlsBootstrap?: boolean | undefined;
}

/**
 * Generates a machine config as `talosctl gen config` does, plus a YAML comment that Ichor's edits must preserve. The
 * text is cached, because all simulated clusters with the same bundle start with the same configs.
 */
export function writeConfiguration(options: ConfigurationOptions): string {
  const { bundle, role, shape, hostname, endpoint, clusterName, apiServerPort } = options;
  const known = written.get(bundle) ?? new Map<string, string>();
  const features = [options.kubeSpan, options.virtualIp, options.serverTlsBootstrap];
  const key = [role, shape, hostname, endpoint, clusterName, apiServerPort, ...features].join('\n');
  const text = known.get(key) ?? write(options);
  written.set(bundle, known.set(key, text));
  return text;
}

/** The cache of generated configs. Its entries are garbage-collected with their bundle. */
const written = new WeakMap<SecretsBundle, Map<string, string>>();

function write(options: ConfigurationOptions): string {
  const { role, shape, bundle, hostname, endpoint = ENDPOINT, clusterName = 'simulated' } = options;
  const isPlane = role === 'controlplane';
  const isLegacy = shape === 'legacy';
  const port = isPlane && options.apiServerPort !== USUAL_PORT ? options.apiServerPort : undefined;
  const lines = [
    'version: v1alpha1',
    'machine:',
    `    type: ${role}`,
    `    token: ${bundle.trustdToken.expose()}`,
    ...legacyCa(1, 'ca', bundle.talos, isPlane),
    '    certSANs: []',
    '    # kept by hand: do not lose this line',
    `    network: {${isLegacy ? legacyNetwork(options) : ''}}`,
    ...(options.serverTlsBootstrap ? [`    kubelet: {extraConfig: {${SERVER_TLS_BOOTSTRAP}}}`] : []),
    'cluster:',
    ...(isLegacy ? [`    id: ${bundle.clusterId}`, `    secret: ${bundle.clusterSecret.expose()}`] : []),
    ...(isLegacy ? ['    controlPlane:', `        endpoint: ${endpoint}`] : []),
    ...(isLegacy && port !== undefined ? [`        localAPIServerPort: ${port}`] : []),
    ...(isLegacy ? [`    clusterName: ${clusterName}`] : []),
    `    token: ${bundle.bootstrapToken.expose()}`,
    ...(isLegacy && isPlane ? legacySecrets(bundle) : []),
    ...(isLegacy ? legacyCa(1, 'ca', bundle.kubernetes, isPlane) : []),
    ...(isLegacy && isPlane ? legacyCa(1, 'aggregatorCA', bundle.aggregator, true) : []),
    ...etcdField(options),
  ];
  const documents = [
    lines,
    ...(isLegacy ? [] : typedDocuments(role, bundle, { endpoint, clusterName })),
    ...etcdDocuments(options),
    ...(isLegacy || port === undefined ? [] : apiServerDocuments(port)),
    ...(isLegacy ? [] : networkDocuments(options)),
    hostnameDocument(hostname),
  ];
  return `${documents.map((each) => each.join('\n')).join('\n---\n')}\n`;
}

function legacyNetwork({ role, kubeSpan, virtualIp }: ConfigurationOptions): string {
  return [
    ...(kubeSpan ? ['kubespan: {enabled: true}'] : []),
    ...(virtualIp && role === 'controlplane' ? [`interfaces: [{interface: eth0, vip: {ip: ${VIRTUAL_IP}}}]`] : []),
  ].join(', ');
}

function networkDocuments({ role, kubeSpan, virtualIp }: ConfigurationOptions): string[][] {
  return [
    ...(kubeSpan ? [head('KubeSpanConfig', 'enabled: true')] : []),
    ...(virtualIp && role === 'controlplane' ? [head('Layer2VIPConfig', `name: ${VIRTUAL_IP}`, 'link: eth0')] : []),
  ];
}

const ENDPOINT = 'https://cluster.simulated:6443';

const USUAL_PORT = 6443;

/**
 * The machine config documents that set kube-apiserver's port. They include authentication and authorizers, because
 * kube-apiserver does not start with KubeAPIServerConfig alone.
 */
function apiServerDocuments(port: number): string[][] {
  return [
    head('KubeAPIServerConfig', 'image: registry.k8s.io/kube-apiserver:v1.36.3', `apiPort: ${port}`),
    head('KubeAuthenticationConfig', 'config:', '    anonymous:', '        enabled: false'),
    head('KubeAuthorizerConfig', 'name: node', 'type: Node'),
    head('KubeAuthorizerConfig', 'name: rbac', 'type: RBAC'),
  ];
}

function etcdField({ role, shape, bundle }: ConfigurationOptions): string[] {
  return role === 'worker' || shape === 'typed-etcd' ? [] : ['    etcd:', ...legacyCa(2, 'ca', bundle.etcd, true)];
}

function etcdDocuments({ role, shape, bundle }: ConfigurationOptions): string[][] {
  if (role === 'worker' || shape !== 'typed-etcd') return [];
  return [
    head('EtcdCAConfig', ...typedCa(bundle.etcd)),
    head('EtcdMemberConfig', 'image: registry.k8s.io/etcd:v3.7.1'),
  ];
}

function hostnameDocument(hostname: string): string[] {
  return ['apiVersion: v1alpha1', 'kind: HostnameConfig', `hostname: ${hostname} # set by hand`];
}

function legacySecrets(bundle: SecretsBundle): string[] {
  const secretbox = bundle.secretboxEncryptionSecret?.expose();
  return [
    ...(secretbox === undefined ? [] : [`    secretboxEncryptionSecret: ${secretbox}`]),
    '    serviceAccount:',
    `        key: ${base64(bundle.serviceAccount.privateKey.expose())}`,
  ];
}

function typedDocuments(
  role: 'controlplane' | 'worker',
  bundle: SecretsBundle,
  { endpoint, clusterName }: { readonly endpoint: string; readonly clusterName: string },
): string[][] {
  const shared = [
    head('KubeClusterConfig', `clusterName: ${clusterName}`, `endpoint: ${endpoint}`),
    head(
      'DiscoveryIdentityConfig',
      `clusterID: ${bundle.clusterId}`,
      `clusterSecret: ${bundle.clusterSecret.expose()}`,
    ),
  ];
  if (role === 'worker') {
    return [
      ...shared,
      head('KubeAPIServerCAConfig', 'acceptedCAs:', ...block('    - |', 8, bundle.kubernetes.certificate.pem)),
    ];
  }
  return [
    ...shared,
    head('KubeAPIServerCAConfig', ...typedCa(bundle.kubernetes)),
    head('KubeAggregatorCAConfig', ...typedCa(bundle.aggregator)),
    head(
      'KubeEtcdEncryptionConfig',
      'config:',
      '    resources:',
      '        - resources: [secrets]',
      '          providers:',
      '            - secretbox:',
      '                keys:',
      '                    - name: key2',
      `                      secret: ${bundle.secretboxEncryptionSecret?.expose() ?? ''}`,
      '            - identity: {}',
    ),
    head(
      'KubeServiceAccountConfig',
      'issuer:',
      ...block('    privateKey: |', 8, bundle.serviceAccount.privateKey.expose()),
      `    issuerURL: ${endpoint}`,
    ),
  ];
}

function head(kind: string, ...lines: readonly string[]): string[] {
  return ['apiVersion: v1alpha1', `kind: ${kind}`, ...lines];
}

function typedCa(ca: CertificateAndKey): string[] {
  return ['issuingCA:', ...block('    cert: |', 8, ca.certificate.pem), ...block('    key: |', 8, ca.key.expose())];
}

function block(first: string, indent: number, pem: string): string[] {
  const pad = ' '.repeat(indent);
  return [
    first,
    ...pem
      .trimEnd()
      .split('\n')
      .map((line) => pad + line),
  ];
}

function legacyCa(level: number, key: string, ca: CertificateAndKey, hasKey: boolean): string[] {
  const pad = '    '.repeat(level);
  return [
    `${pad}${key}:`,
    `${pad}    crt: ${base64(ca.certificate.pem)}`,
    `${pad}    key: ${hasKey ? base64(ca.key.expose()) : '""'}`,
  ];
}

function base64(text: string): string {
  return Buffer.from(text).toString('base64');
}
