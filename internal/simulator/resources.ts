import { talosHas } from '../../pkg/machineconfig/index.ts';
import type { Certificate } from '../../pkg/pki/index.ts';
import type {
  ApiCertificates,
  CertificatesOfKey,
  DiscoveryConfig,
  EtcdCertificates,
  EtcdRoot,
  KubeletSecrets,
  KubernetesRoot,
  OsRoot,
  StaticPodStatus,
  WrittenStatus,
} from '../../pkg/talos/index.ts';
import { startedEtcdCas, writtenEtcdCas } from './etcd-restart.ts';
import type { CertificateUse } from './issuer.ts';
import type { SimMachine } from './machine.ts';
import type {
  KubeconfigCertificates,
  KubernetesCertificates,
  KubernetesDynamicCertificates,
  TrustdCertificates,
} from './specs.ts';
import { containerId } from './talos-answers.ts';
import type { World } from './world.ts';

/** A Talos resource of a node: the name under which its version is tracked, and its spec as the client decodes it. */
export interface SimResource {
  readonly name: string;
  readonly spec: unknown;
}

/** Reads a node's resource of a type. Returns undefined if the node has none. */
export function specOf(world: World, machine: SimMachine, type: string): SimResource | undefined {
  const read = READERS[type.split('.')[0] ?? ''];
  return read?.(world, machine);
}

type Reader = (world: World, machine: SimMachine) => SimResource | undefined;

function withKey(certificate: Certificate | undefined): CertificatesOfKey | undefined {
  if (certificate === undefined) return undefined;
  return { certificates: [certificate], keyFingerprint: certificate.publicKeyFingerprint };
}

/**
 * Builds the Talos status resource that reports which version of resource `from` a control plane has written to disk.
 */
function written(machine: SimMachine, name: string, from: string): SimResource | undefined {
  if (machine.plane === undefined) return undefined;
  const etcdCas = writtenEtcdCas(machine);
  const version = String(machine.versions.get(from) ?? 1n);
  const spec: WrittenStatus = { ready: true, version, ...(etcdCas && { etcdCas }) };
  return { name, spec };
}

const READERS: Readonly<Record<string, Reader>> = {
  OSRootSecrets: (_world, { taken, join }) => {
    const spec: OsRoot = {
      issuing: withKey(taken.talos.issuing),
      accepted: taken.talos.accepted,
      sanIps: [],
      sanDnsNames: [],
      token: join.fingerprints['talos-token'],
    };
    return { name: 'OSRoot', spec };
  },
  ApiCertificates: (world, machine) => {
    const { api } = machine;
    const spec: ApiCertificates = {
      server: world.mint.pair(api.issuer, { machine, use: 'apid-server' }),
      // A worker calls no other machine: it has no client certificate.
      client: machine.plane === undefined ? undefined : world.mint.pair(api.issuer, { machine, use: 'apid-client' }),
      accepted: api.accepted,
    };
    return { name: 'ApiCertificates', spec };
  },
  TrustdCertificates: (world, machine) => {
    const { api, plane } = machine;
    if (plane === undefined) return undefined;
    const spec: TrustdCertificates = {
      server: world.mint.pair(api.issuer, { machine, use: 'trustd-server' }),
      accepted: api.accepted,
    };
    return { name: 'TrustdCertificates', spec };
  },
  DiscoveryConfigs: (_world, { join }) => {
    const spec: DiscoveryConfig = { identity: join.fingerprints['cluster-identity'] };
    return { name: 'DiscoveryConfig', spec };
  },
  KubeletSecrets: (_world, { taken, view, join }) => {
    const bootstrapToken = join.fingerprints['bootstrap-token'];
    const spec: KubeletSecrets = { endpoint: view.endpoint ?? '', accepted: taken.kubelet, bootstrapToken };
    return { name: 'KubeletSecrets', spec };
  },
  EtcdRootSecrets: (_world, { taken, view, version }) => {
    if (taken.etcd === undefined) return undefined;
    const { bundle } = taken.etcd;
    const certificates = view.etcd?.accepted === undefined ? bundle : bundle.slice(0, 1);
    const spec: EtcdRoot = {
      ca: { certificates, keyFingerprint: view.etcd?.keyFingerprint },
      ...(talosHas(version, 'etcdAcceptedCas') && { accepted: bundle }),
    };
    return { name: 'EtcdRoot', spec };
  },
  EtcdServiceSpecs: (_world, machine) =>
    machine.plane && { name: 'EtcdServiceSpec', spec: { etcdCas: startedEtcdCas(machine) } },
  EtcdSecrets: (world, machine) => {
    const { plane } = machine;
    if (plane === undefined) return undefined;
    const pair = (use: CertificateUse): CertificatesOfKey => world.mint.pair(plane.etcdLeaf, { machine, use });
    const spec: EtcdCertificates = {
      server: pair('etcd-server'),
      peer: pair('etcd-peer'),
      admin: pair('etcd-admin'),
      apiServer: pair('etcd-apiserver'),
    };
    return { name: 'EtcdSecrets', spec };
  },
  KubernetesRootSecrets: (_world, { taken, view, version }) => {
    if (taken.kubernetes === undefined) return undefined;
    const hasLists = talosHas(version, 'kubernetesRootLists');
    const aggregators = taken.aggregator?.accepted ?? [];
    const aggregator = withKey(taken.aggregator?.issuing);
    const spec: KubernetesRoot = {
      clusterName: view.clusterName ?? '',
      endpoint: view.endpoint ?? '',
      issuing: withKey(taken.kubernetes.issuing),
      accepted: taken.kubernetes.accepted,
      aggregator: hasLists ? aggregator : aggregator && { ...aggregator, certificates: aggregators },
      acceptedAggregator: hasLists ? aggregators : [],
      serviceAccountKey: view.serviceAccount?.issuer,
      acceptedServiceAccountKeys: view.serviceAccount?.accepted ?? [],
      legacyEncryption: [],
      encryption: [],
      issuerUrl: (hasLists && view.serviceAccount?.issuerUrl) || '',
      apiServerIps: [],
    };
    return { name: 'KubernetesRoot', spec };
  },
  KubernetesSecrets: (world, machine) => {
    const { taken, view } = machine;
    if (taken.kubernetes === undefined) return undefined;
    const { issuing, accepted } = taken.kubernetes;
    const holding = (use: CertificateUse): KubeconfigCertificates => ({
      server: view.endpoint ?? '',
      trust: accepted,
      client: world.mint.pair(issuing.fingerprint, { machine, use }).certificates,
    });
    const spec: KubernetesCertificates = {
      scheduler: holding('scheduler-client'),
      controllerManager: holding('controller-manager-client'),
      localhostAdmin: holding('admin-client'),
      admin: holding('admin-client'),
    };
    return { name: 'KubernetesSecrets', spec };
  },
  // Only kube-apiserver's status is modelled here.
  StaticPodStatuses: (_world, { plane, kubelet, podsReady }) => {
    if (plane === undefined || !kubelet.hasPodStatus) return undefined;
    const { instance, isRunning, startedAt } = plane.apiServer;
    const spec: StaticPodStatus = {
      phase: 'Running',
      ready: podsReady['kube-apiserver'] === true,
      startedAt: isRunning ? startedAt : undefined,
      containerId: isRunning ? `containerd://${containerId(instance)}` : '',
      restartCount: instance - 1,
    };
    return { name: 'StaticPodStatus', spec };
  },
  SecretStatuses: (_world, machine) => written(machine, 'SecretStatus', 'KubernetesSecrets'),
  PKIStatuses: (_world, machine) => written(machine, 'PKIStatus', 'EtcdSecrets'),
  KubernetesDynamicCerts: (world, machine) => {
    const { taken } = machine;
    if (taken.kubernetes === undefined) return undefined;
    const { fingerprint } = taken.kubernetes.issuing;
    const server = world.mint.pair(fingerprint, { machine, use: 'kube-apiserver' });
    const spec: KubernetesDynamicCertificates = {
      apiServer: { ...server, certificates: [...server.certificates, taken.kubernetes.issuing] },
      kubeletClient: world.mint.pair(fingerprint, { machine, use: 'apiserver-kubelet-client' }),
      frontProxy:
        taken.aggregator === undefined
          ? undefined
          : world.mint.pair(taken.aggregator.issuing.fingerprint, { machine, use: 'front-proxy' }),
    };
    return { name: 'KubernetesDynamicCerts', spec };
  },
};
