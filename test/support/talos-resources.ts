import { parse } from 'yaml';
import type {
  KubeconfigCertificates,
  KubernetesCertificates,
  KubernetesDynamicCertificates,
  MachineStage,
  MachineStatus,
  TrustdCertificates,
} from '../../internal/simulator/specs.ts';
import { readAccepted, readBundle, readPair } from '../../pkg/talos/fields.ts';
import type { ResourceKind } from '../../pkg/talos/resource.ts';
import type { WrittenStatus } from '../../pkg/talos/resources/kubernetes.ts';
import { type MachineRole, ROLES } from '../../pkg/talos/resources/machine.ts';
import { MachineTypeSpec } from '../../proto/generated/talos/resources/config.ts';
import { RuntimeMachineStage } from '../../proto/generated/talos/resources/enums.ts';
import { ConfigStatusSpec } from '../../proto/generated/talos/resources/k8s.ts';
import { MachineStatusSpec } from '../../proto/generated/talos/resources/runtime.ts';
import {
  KubernetesCertsSpec,
  KubernetesDynamicCertsSpec,
  TrustdCertsSpec,
} from '../../proto/generated/talos/resources/secrets.ts';
import { ServiceSpec } from '../../proto/generated/talos/resources/v1alpha1.ts';

// The Talos resources that only tests read.

export const KUBERNETES_CERTIFICATES: ResourceKind<KubernetesCertificates> = {
  type: 'KubernetesSecrets.secrets.talos.dev',
  namespace: 'secrets',
  id: 'k8s-certs',
  decode(bytes) {
    const spec = KubernetesCertsSpec.decode(bytes);
    return {
      scheduler: readKubeconfig(spec.schedulerKubeconfig, 'schedulerKubeconfig'),
      controllerManager: readKubeconfig(spec.controllerManagerKubeconfig, 'controllerManagerKubeconfig'),
      localhostAdmin: readKubeconfig(spec.localhostAdminKubeconfig, 'localhostAdminKubeconfig'),
      admin: readKubeconfig(spec.adminKubeconfig, 'adminKubeconfig'),
    };
  },
};

interface KubeconfigDocument {
  readonly clusters?: readonly {
    readonly cluster?: { readonly server?: string; readonly 'certificate-authority-data'?: string };
  }[];
  readonly users?: readonly { readonly user?: { readonly 'client-certificate-data'?: string } }[];
}

function readKubeconfig(text: string, field: string): KubeconfigCertificates | undefined {
  if (text === '') return undefined;
  const document = readKubeconfigDocument(text, field);
  const cluster = document.clusters?.[0]?.cluster;
  const user = document.users?.[0]?.user;
  const pem = (data: string | undefined) => Buffer.from(data ?? '', 'base64');
  return {
    server: cluster?.server ?? '',
    trust: readBundle(pem(cluster?.['certificate-authority-data']), `KubernetesSecrets ${field} CA`),
    client: readBundle(pem(user?.['client-certificate-data']), `KubernetesSecrets ${field} client`),
  };
}

function readKubeconfigDocument(text: string, field: string): KubeconfigDocument {
  try {
    return (parse(text) ?? {}) as KubeconfigDocument;
  } catch {
    // Omit the cause: a YAML error quotes the line, which may hold the key.
    throw new Error(`KubernetesSecrets ${field} is not YAML`);
  }
}

/** The resource that reports whether the static pods' configuration files are on disk. */
export const CONFIG_STATUS: ResourceKind<WrittenStatus> = {
  type: 'ConfigStatuses.kubernetes.talos.dev',
  namespace: 'controlplane',
  id: 'static-pods',
  decode(bytes) {
    const spec = ConfigStatusSpec.decode(bytes);
    return { ready: spec.ready, version: spec.version };
  },
};

const STAGES: Readonly<Record<RuntimeMachineStage, MachineStage>> = {
  [RuntimeMachineStage.MACHINE_STAGE_UNKNOWN]: 'unknown',
  [RuntimeMachineStage.MACHINE_STAGE_BOOTING]: 'booting',
  [RuntimeMachineStage.MACHINE_STAGE_INSTALLING]: 'installing',
  [RuntimeMachineStage.MACHINE_STAGE_MAINTENANCE]: 'maintenance',
  [RuntimeMachineStage.MACHINE_STAGE_RUNNING]: 'running',
  [RuntimeMachineStage.MACHINE_STAGE_REBOOTING]: 'rebooting',
  [RuntimeMachineStage.MACHINE_STAGE_SHUTTING_DOWN]: 'shutting-down',
  [RuntimeMachineStage.MACHINE_STAGE_RESETTING]: 'resetting',
  [RuntimeMachineStage.MACHINE_STAGE_UPGRADING]: 'upgrading',
};

export const MACHINE_STATUS: ResourceKind<MachineStatus> = {
  type: 'MachineStatuses.runtime.talos.dev',
  namespace: 'runtime',
  id: 'machine',
  decode(bytes) {
    const spec = MachineStatusSpec.decode(bytes);
    return {
      stage: STAGES[spec.stage] ?? 'unknown',
      ready: spec.status?.ready ?? false,
      unmet: (spec.status?.unmetConditions ?? []).map(({ name, reason }) => ({ name, reason })),
    };
  },
};

/** A service as a resource: it exists only while the service runs. IDs are service IDs. */
export interface ServiceResource {
  readonly running: boolean;
  /** Whether the service is healthy. `undefined` until the node has run a health check. */
  readonly healthy: boolean | undefined;
}

export const SERVICE: ResourceKind<ServiceResource> = {
  type: 'Services.v1alpha1.talos.dev',
  namespace: 'runtime',
  decode(bytes) {
    const spec = ServiceSpec.decode(bytes);
    return { running: spec.running, healthy: spec.unknown ? undefined : spec.healthy };
  },
};

/** The role of this node. */
export const MACHINE_TYPE: ResourceKind<{ readonly role: MachineRole }> = {
  type: 'MachineTypes.config.talos.dev',
  namespace: 'config',
  id: 'machine-type',
  decode: (bytes) => ({ role: ROLES[MachineTypeSpec.decode(bytes).machineType] ?? 'unknown' }),
};

export const KUBERNETES_DYNAMIC_CERTIFICATES: ResourceKind<KubernetesDynamicCertificates> = {
  type: 'KubernetesDynamicCerts.secrets.talos.dev',
  namespace: 'secrets',
  id: 'k8s-dynamic-certs',
  decode(bytes) {
    const spec = KubernetesDynamicCertsSpec.decode(bytes);
    return {
      apiServer: readPair(spec.apiServer, 'KubernetesDynamicCerts apiServer'),
      kubeletClient: readPair(spec.apiServerKubeletClient, 'KubernetesDynamicCerts apiServerKubeletClient'),
      frontProxy: readPair(spec.frontProxy, 'KubernetesDynamicCerts frontProxy'),
    };
  },
};

export const TRUSTD_CERTIFICATES: ResourceKind<TrustdCertificates> = {
  type: 'TrustdCertificates.secrets.talos.dev',
  namespace: 'secrets',
  id: 'trustd',
  decode(bytes) {
    const spec = TrustdCertsSpec.decode(bytes);
    return {
      server: readPair(spec.server, 'TrustdCertificates/trustd server'),
      accepted: readAccepted(spec.acceptedCAs, 'TrustdCertificates/trustd acceptedCAs'),
    };
  },
};
