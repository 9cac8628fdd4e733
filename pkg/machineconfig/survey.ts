import { parseAllDocuments } from 'yaml';
import { fieldAt, isMapping, stringAt } from '../yaml/index.ts';
import { MachineConfigError } from './error.ts';
import { parseMachineConfig } from './yaml/parse.ts';

const DISK_KEY = 'encryption.keys.*.static.passphrase';
const VIP_TOKENS = ['vip.equinixMetal.apiToken', 'vip.hcloud.apiToken'];

/** Fields that hold credentials, or free text that often does, by document kind. `*` is any key or list item. */
const CREDENTIALS: Readonly<Record<string, readonly string[]>> = {
  v1alpha1: [
    ...['auth.password', 'auth.auth', 'auth.identityToken', 'tls.clientIdentity.key'].map(
      (field) => `machine.registries.config.*.${field}`,
    ),
    'machine.systemDiskEncryption.*.keys.*.static.passphrase',
    ...['wireguard.privateKey', ...VIP_TOKENS, ...VIP_TOKENS.map((field) => `vlans.*.${field}`)].map(
      (field) => `machine.network.interfaces.*.${field}`,
    ),
    ...['machine.files', 'machine.env', 'machine.pods', 'machine.kubelet.credentialProviderConfig'],
    ...['cluster.inlineManifests', 'cluster.extraManifestHeaders'],
  ],
  RegistryAuthConfig: ['password', 'auth', 'identityToken'],
  RegistryTLSConfig: ['clientIdentity.key'],
  VolumeConfig: [DISK_KEY],
  UserVolumeConfig: [DISK_KEY],
  RawVolumeConfig: [DISK_KEY],
  SwapVolumeConfig: [DISK_KEY],
  WireguardConfig: ['privateKey', 'peers.*.presharedKey'],
  HCloudVIPConfig: ['apiToken'],
  SideroLinkConfig: ['uniqueToken'],
  KubeInlineManifestConfig: ['manifest'],
  KubeExternalManifestConfig: ['headers'],
  KubeStaticPodConfig: ['pod'],
  KubeCredentialProviderConfig: ['configuration', 'configFiles'],
  KubeAuthorizerConfig: ['kubeconfig'],
  KubeAuthenticationWebhookConfig: ['kubeconfig'],
  VirtualMachineConfig: ['guest.cloudInit.userData'],
  BGPInstanceConfig: ['neighbors.*.authPassword'],
  InlineDataVolumeConfig: ['files'],
  EtcFileConfig: ['contents'],
  EnvironmentConfig: ['variables'],
  ExtensionServiceConfig: ['configFiles', 'environment'],
  ContainerConfig: ['environment'],
};

/** Fields that hold a credential only if they carry a SideroLink join token. */
const JOIN_URLS: Readonly<Record<string, readonly string[]>> = {
  v1alpha1: ['machine.install.extraKernelArgs'],
  SideroLinkConfig: ['apiUrl'],
};

/** Whether config documents of this kind may hold credentials that Ichor does not rotate, including in free text. */
export function isCredentialKind(kind: string): boolean {
  return Object.hasOwn(CREDENTIALS, kind);
}

/**
 * The fields of a config that hold, or may hold, credentials that Ichor does not rotate. Sorted. The names come from a
 * fixed list, so nothing of the config's own text is returned.
 *
 * @throws {MachineConfigError} for text that is not a machine config.
 */
export function otherCredentials(config: string, where?: string): string[] {
  const found = documentsOf(config, where).flatMap((document) => {
    const kind = kindOf(document);
    const matching = (table: typeof CREDENTIALS, test: (value: unknown) => boolean): string[] =>
      (Object.hasOwn(table, kind) ? (table[kind] ?? []) : [])
        .filter((path) => valuesAt(document, path.split('.')).some(test))
        .map((path) => (kind === 'v1alpha1' ? path : `${kind}.${path}`));
    return [...matching(CREDENTIALS, isSet), ...matching(JOIN_URLS, (value) => /jointoken=/.test(String(value)))];
  });
  return [...new Set(found)].sort();
}

/**
 * Whether the config enables KubeSpan.
 *
 * @throws {MachineConfigError} for text that is not a machine config.
 */
export function usesKubeSpan(config: string, where?: string): boolean {
  if (!/kubespan/i.test(config)) return false;
  const documents = documentsOf(config, where);
  const ofKind = (kind: string): unknown => documents.find((document) => kindOf(document) === kind);
  const settings = ofKind('KubeSpanConfig') ?? fieldAt(ofKind('v1alpha1'), 'machine', 'network', 'kubespan');
  // Go's YAML decoder takes the YAML 1.1 spellings for a boolean field.
  return /^(true|yes|on|y)$/i.test(String(fieldAt(settings, 'enabled')));
}

/** Parses each document of a config in full. The parser that rendering uses skips most fields. */
function documentsOf(config: string, where: string | undefined): unknown[] {
  // Called only to enforce the limits on size, depth and aliases.
  parseMachineConfig(config, where);
  return parseAllDocuments(config, { merge: true, uniqueKeys: false, prettyErrors: false }).map((document) => {
    const [error] = document.errors;
    if (error === undefined) return document.toJS({ maxAliasCount: -1 });
    // Report only the error code, because the parser's message may quote a secret.
    throw new MachineConfigError('not-yaml', `is not valid YAML (${error.code})`, { where });
  });
}

function kindOf(document: unknown): string {
  return stringAt(document, 'kind') ?? 'v1alpha1';
}

function valuesAt(value: unknown, [key, ...rest]: readonly string[]): unknown[] {
  if (key === undefined) return [value];
  const children = key === '*' ? childrenOf(value) : [fieldAt(value, key)];
  return children.flatMap((child) => valuesAt(child, rest));
}

function childrenOf(value: unknown): unknown[] {
  return isMapping(value) || Array.isArray(value) ? Object.values(value) : [];
}

function isSet(value: unknown): boolean {
  return typeof value === 'object' ? childrenOf(value).length > 0 : value !== undefined && value !== '';
}
