import type { CaTarget, TalosOperation } from '../../api/v1alpha1/index.ts';
import type { Observation, PkiReading } from '../rotation/observation.ts';

/** What was read back from one machine at the end: the CAs that it issues with, or accepts where it issues with none. */
export interface MachineFingerprints {
  readonly machine: string;
  readonly fingerprints: Readonly<Partial<Record<CaTarget, readonly string[]>>>;
}

/** A completed rotation, as it is reported. */
export interface Completion {
  readonly name: string;
  readonly uid: string;
  readonly tookMs: number | undefined;
  /** What it ended with; names what could not be tried. */
  readonly message: string;
  readonly certificates: TalosOperation['status']['caRotation']['certificates'];
  readonly machines: readonly MachineFingerprints[];
}

/** What the last look saw of a rotation that is done. */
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
