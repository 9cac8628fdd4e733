import type { OtherInputs } from '../simulator/index.ts';
import { asFields, asList, asText, type FullConfiguration, readFullConfiguration } from './configuration.ts';

/** The extra SANs that a config adds to the default names of certificates. */
export interface AskedNames {
  readonly machine: readonly string[];
  readonly apiServer: readonly string[];
}

/** Port of KubePrism unless configured (`constants.DefaultKubePrismPort`). */
const KUBE_PRISM_PORT = '7445';
/** The providers that Talos can write to kube-apiserver's encryption config (`k8s.EtcdEncryptionConfig`). */
const PROVIDERS: ReadonlySet<string> = new Set(['secretbox', 'aescbc', 'aesgcm', 'identity', 'kms']);

/** Reads the extra SANs from a config. */
export function askedNames(configuration: FullConfiguration): AskedNames {
  const typed = configuration.document('KubeAPIServerConfig')?.certExtraSANs;
  const legacy = asFields(configuration.cluster.apiServer).certSANs;
  return {
    machine: asList(configuration.machine.certSANs).map(asText),
    apiServer: asList(typed ?? legacy).map(asText),
  };
}

/** The port of KubePrism, the local proxy through which a node's kubelet reaches the API servers. */
export function kubePrismPort({ document, machine }: FullConfiguration): string {
  const typed = document('KubePrismConfig')?.port;
  const legacy = asFields(asFields(machine.features).kubePrism).port;
  return asText(typed ?? legacy) || KUBE_PRISM_PORT;
}

/** The config fields, other than CAs, that a lab node reacts to. */
export function otherInputs(config: string): OtherInputs {
  const configuration = readFullConfiguration(config);
  const { machine, cluster, document } = configuration;
  const names = askedNames(configuration);
  const endpoint = document('KubeClusterConfig')?.endpoint ?? asFields(cluster.controlPlane).endpoint;
  const { ca: _ca, ...etcd } = document('EtcdMemberConfig') ?? asFields(cluster.etcd);
  const encryption = encryptionRules(configuration);
  const kubelet = textOf([cluster.token, kubePrismPort(configuration)]);
  return {
    talos: textOf([machine.token, names.machine]),
    machineNames: textOf(names.machine),
    kubernetes: textOf([
      ...[kubelet, names.apiServer, endpoint, encryption],
      document('KubeServiceAccountConfig') ?? cluster.serviceAccount,
    ]),
    apiServerNames: textOf([names.apiServer, endpoint]),
    kubelet,
    etcd: textOf(etcd),
    encryption: encryption.every(isWritable) ? textOf(encryption) : undefined,
  };
}

function encryptionRules({ document, cluster }: FullConfiguration): readonly unknown[] {
  const typed = document('KubeEtcdEncryptionConfig');
  if (typed !== undefined) return asList(asFields(typed.config).resources);
  return [{ providers: [{ secretbox: cluster.secretboxEncryptionSecret, aescbc: cluster.aescbcEncryptionSecret }] }];
}

function isWritable(rule: unknown): boolean {
  return asList(asFields(rule).providers).every((provider) =>
    Object.keys(asFields(provider)).every((name) => PROVIDERS.has(name)),
  );
}

/**
 * Serializes a value as JSON with sorted keys, so that field order does not count as a config change. `talosctl patch`
 * reorders fields, and Talos restarts nothing for that.
 */
function textOf(value: unknown): string {
  return JSON.stringify(value, (_key, each: unknown) =>
    typeof each === 'object' && each !== null && !Array.isArray(each)
      ? Object.fromEntries(Object.entries(each).sort(([a], [b]) => (a < b ? -1 : 1)))
      : each,
  );
}
