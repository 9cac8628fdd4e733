import type { Fingerprint } from '../../../pkg/pki/index.ts';
import type { MachineObservation, TalosReading } from '../../rotation/observation.ts';

/** What a node reports about one of its services, for a port that this host cannot probe. */
export interface ServiceReport {
  /** The Talos resource that lists the service's CAs. */
  readonly source: string;
  /** The CAs that the service uses. `undefined` unless it is healthy: a stopped service is not a firewalled one. */
  cas(talos: TalosReading, machine: MachineObservation): readonly (Fingerprint | undefined)[] | undefined;
}

function isReady({ apiServer }: MachineObservation): boolean {
  return apiServer?.known === true && apiServer.value.ready;
}

/**
 * For each service that is probed with old credentials, how to read its CAs from the node's Talos resources instead.
 */
export const REPORTS = {
  apid: { source: 'ApiCertificates', cas: ({ pki }) => pki.talosAccepted },
  trustd: { source: 'OSRootSecrets', cas: ({ pki }) => [pki.talosIssuing] },
  kubelet: { source: 'KubeletSecrets', cas: ({ pki, kubelet }) => (kubelet.healthy ? pki.kubeletAccepted : undefined) },
  etcd: {
    source: 'EtcdRootSecrets',
    cas: ({ pki, etcdService }) => (etcdService?.healthy ? pki.etcdTrusted : undefined),
  },
  apiServer: {
    source: 'KubernetesRootSecrets',
    cas: ({ pki }, machine) => (isReady(machine) ? pki.kubernetesAccepted : undefined),
  },
  frontProxy: {
    source: 'KubernetesRootSecrets',
    cas: ({ pki }, machine) => (isReady(machine) ? pki.aggregatorAccepted : undefined),
  },
} as const satisfies Record<string, ServiceReport>;

/** Whether the node reports that the service uses the new CA and not the old one. */
export function reportsOnlyNew(
  report: ServiceReport,
  machine: MachineObservation | undefined,
  ca: { readonly old: Fingerprint; readonly new: Fingerprint },
): boolean {
  const used = machine?.talos.known === true ? report.cas(machine.talos.value, machine) : undefined;
  return used?.includes(ca.new) === true && !used.includes(ca.old);
}
