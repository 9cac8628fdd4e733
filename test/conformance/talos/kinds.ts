import {
  API_CERTIFICATES,
  ETCD_CERTIFICATES,
  ETCD_ROOT,
  KUBELET_SECRETS,
  KUBERNETES_ROOT,
  OS_ROOT,
  PKI_STATUS,
  type ResourceKind,
  SECRET_STATUS,
} from '../../../pkg/talos/index.ts';
import {
  CONFIG_STATUS,
  KUBERNETES_CERTIFICATES,
  KUBERNETES_DYNAMIC_CERTIFICATES,
  TRUSTD_CERTIFICATES,
} from '../../support/talos-resources.ts';

/** Every resource that a change of a CA or key may update. */
export const PKI_KINDS: Readonly<Record<string, ResourceKind<unknown>>> = {
  OSRoot: OS_ROOT,
  ApiCertificates: API_CERTIFICATES,
  TrustdCertificates: TRUSTD_CERTIFICATES,
  KubernetesRoot: KUBERNETES_ROOT,
  KubernetesSecrets: KUBERNETES_CERTIFICATES,
  KubernetesDynamicCerts: KUBERNETES_DYNAMIC_CERTIFICATES,
  KubeletSecrets: KUBELET_SECRETS,
  EtcdRoot: ETCD_ROOT,
  EtcdSecrets: ETCD_CERTIFICATES,
  PKIStatus: PKI_STATUS,
  SecretStatus: SECRET_STATUS,
  ConfigStatus: CONFIG_STATUS,
};

/** The resources that every apply updates. */
export const ALWAYS = ['MachineConfig/active', 'MachineConfig/persistent'];

/** The resources that a change of the Talos CAs or the trustd token updates. */
export const TALOS_CHAIN = ['ApiCertificates', 'OSRoot', 'TrustdCertificates'];

/** The resources that any change of a Kubernetes secret updates, and the components that it restarts. */
export const KUBERNETES_CHAIN = ['KubernetesDynamicCerts', 'KubernetesRoot', 'KubernetesSecrets', 'SecretStatus'];
export const STATIC_PODS = ['pod:kube-apiserver', 'pod:kube-controller-manager', 'pod:kube-scheduler'];

/** The resources that a change of the etcd CA updates. */
export const ETCD_CHAIN = ['EtcdRoot', 'EtcdSecrets', 'PKIStatus'];

/** The file with the kubelet's client certificate and key. */
export const KUBELET_CLIENT = '/var/lib/kubelet/pki/kubelet-client-current.pem';
