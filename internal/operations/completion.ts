import type { CaTarget, TalosOperation } from '../../api/v1alpha1/index.ts';
import type { Observation, PkiReading } from '../rotation/observation.ts';

/** The CAs read from one node after a rotation: its issuing CAs, or its accepted CAs where it has no issuing one. */
export interface MachineFingerprints {
  readonly machine: string;
  readonly fingerprints: Readonly<Partial<Record<CaTarget, readonly string[]>>>;
}

/** A completed rotation, as it is reported. */
export interface Completion {
  readonly name: string;
  readonly uid: string;
  readonly tookMs: number | undefined;
  /** The final status message, which names anything that could not be verified. */
  readonly message: string;
  readonly certificates: TalosOperation['status']['caRotation']['certificates'];
  readonly machines: readonly MachineFingerprints[];
}

/** Summarizes a completed rotation from its last observation. */
export function completionOf(operation: TalosOperation | undefined, observation: Observation | undefined): Completion {
  const { certificates, targets } = operation?.status.caRotation ?? { certificates: [], targets: [] };
  const { completedAt, message = '' } = operation?.status ?? {};
  const created = operation?.metadata.creationTimestamp;
  return {
    name: operation?.metadata.name ?? '',
    uid: operation?.metadata.uid ?? '',
    tookMs:
      completedAt === undefined || created === undefined ? undefined : Date.parse(completedAt) - Date.parse(created),
    message,
    certificates,
    machines: (observation?.machines ?? [])
      .filter(({ name }) => !operation?.status.caRotation.leftOutNodes?.includes(name))
      .map(({ name, talos }) => ({
        machine: name,
        fingerprints: talos.known
          ? Object.fromEntries(
              targets.flatMap((target) => {
                const found = trustedBy(talos.value.pki, target);
                return found.length === 0 ? [] : [[target, found]];
              }),
            )
          : {},
      })),
  };
}

/** The CAs that a machine trusts for a target, as its own resources say. */
export function trustedBy(pki: PkiReading, target: CaTarget): readonly string[] {
  switch (target) {
    case 'talos':
      return pki.talosAccepted;
    case 'kubernetes':
      return pki.kubernetesAccepted.length > 0 ? pki.kubernetesAccepted : pki.kubeletAccepted;
    case 'etcd':
      return pki.etcdTrusted;
    case 'kubernetes-aggregator':
      return pki.aggregatorAccepted;
  }
}
