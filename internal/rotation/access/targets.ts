import type { CaView, MachineConfigView } from '../../../pkg/machineconfig/index.ts';
import type { Certificate } from '../../../pkg/pki/index.ts';

/** The kinds of access that a rotation leaves in place, in the order in which they are listed. */
export const ACCESS_KINDS = [
  'trusted-ca',
  'service-account-key',
  'bootstrap-token',
  'token-secret',
  'talos-service-account',
  'certificate',
  'cluster-admin',
  'node',
] as const;

/** The CAs and service-account keys of one machine config. */
export interface NodeTrust
  extends Pick<MachineConfigView, 'role' | 'talos' | 'kubernetes' | 'aggregator' | 'etcd' | 'serviceAccount'> {
  readonly node: string;
}

/** Every CA and service-account key that a machine config trusts, each with its target. Only CAs have a subject. */
export function trustedBy(config: NodeTrust): { target: string; fingerprint: string; subject?: string }[] {
  const { talos, kubernetes, aggregator, etcd, serviceAccount } = config;
  const cas = {
    talos: certificatesOf(talos),
    kubernetes: certificatesOf(kubernetes),
    'kubernetes-aggregator': certificatesOf(aggregator),
    etcd: etcd?.bundle ?? [],
  };
  const keys = serviceAccount === undefined ? [] : [serviceAccount.issuer, ...serviceAccount.accepted];
  return [
    ...Object.entries(cas).flatMap(([target, certificates]) =>
      certificates.map(({ fingerprint, subject }) => ({ target, fingerprint, subject })),
    ),
    ...keys.map((fingerprint) => ({ target: 'service-account', fingerprint })),
  ];
}

function certificatesOf(ca: CaView | undefined): Certificate[] {
  return ca === undefined
    ? []
    : [...(ca.issuing === undefined ? [] : [ca.issuing]), ...ca.besideIssuing, ...ca.accepted];
}
