import { CA_TARGETS, type CaTarget } from '../../../../api/v1alpha1/index.ts';
import type { PkiReading } from '../../observation.ts';
import { TARGETS } from './index.ts';

/** For each target, the issuing CA (absent on most workers), then the accepted ones. */
export const HELD_CAS: Readonly<Record<CaTarget, (pki: PkiReading) => readonly (string | undefined)[]>> = {
  talos: (pki) => [pki.talosIssuing, ...pki.talosRootAccepted],
  kubernetes: (pki) => [pki.kubernetesIssuing, ...pki.kubernetesAccepted, ...pki.kubeletAccepted],
  etcd: (pki) => pki.etcdTrusted,
  'kubernetes-aggregator': (pki) => [pki.aggregatorIssuing, ...pki.aggregatorAccepted],
};

/** Targets whose trusted CAs a process reads only when it starts. */
export const READ_AT_START: readonly CaTarget[] = CA_TARGETS.filter((name) => TARGETS[name].readAtStart);

/** The targets for which using a revoked CA cuts a node off from the rest of the cluster. */
export const CUTS_OFF: readonly CaTarget[] = CA_TARGETS.filter(
  (name) => TARGETS[name].readAtStart || TARGETS[name].restartsKubelet,
);

/** Targets that Talos changes without restarting anything. */
export const RESTARTS_NOTHING: readonly CaTarget[] = CA_TARGETS.filter(
  (name) => !CUTS_OFF.includes(name) && !TARGETS[name].restartsApiServer,
);
