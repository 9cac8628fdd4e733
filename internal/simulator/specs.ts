import type { Certificate } from '../../pkg/pki/index.ts';
import type { CertificatesOfKey } from '../../pkg/talos/index.ts';

// The Talos resources that a simulated node serves and Ichor does not read.

/** What a kubeconfig trusts and presents. */
export interface KubeconfigCertificates {
  readonly server: string;
  readonly trust: readonly Certificate[];
  readonly client: readonly Certificate[];
}

/**
 * The certificates in the kubeconfigs of the control plane components, from the resource `KubernetesSecrets`.
 * `SecretStatuses` reports which version of that resource is on disk.
 */
export interface KubernetesCertificates {
  readonly scheduler: KubeconfigCertificates | undefined;
  readonly controllerManager: KubeconfigCertificates | undefined;
  readonly localhostAdmin: KubeconfigCertificates | undefined;
  readonly admin: KubeconfigCertificates | undefined;
}

/** The API server's leaf certificates: serving (followed by the issuing CA), kubelet client and front-proxy client. */
export interface KubernetesDynamicCertificates {
  readonly apiServer: CertificatesOfKey | undefined;
  readonly kubeletClient: CertificatesOfKey | undefined;
  readonly frontProxy: CertificatesOfKey | undefined;
}

/** trustd's serving certificate and accepted CAs. Control planes only. */
export interface TrustdCertificates {
  readonly server: CertificatesOfKey | undefined;
  readonly accepted: readonly Certificate[];
}

export type MachineStage =
  | 'unknown'
  | 'booting'
  | 'installing'
  | 'maintenance'
  | 'running'
  | 'rebooting'
  | 'shutting-down'
  | 'resetting'
  | 'upgrading';

/**
 * The node's lifecycle stage. `ready` also requires healthy services and a ready Node. `unmet` lists what is missing.
 */
export interface MachineStatus {
  readonly stage: MachineStage;
  readonly ready: boolean;
  readonly unmet: readonly { readonly name: string; readonly reason: string }[];
}
