import type { CaView, MachineConfigView } from '../../../pkg/machineconfig/index.ts';
import type { Certificate } from '../../../pkg/pki/index.ts';
import { nodeList } from '../clients/limits.ts';
import type { AccessItem } from './model.ts';

/** The CAs and service-account keys of one machine config. */
export interface NodeTrust
  extends Pick<MachineConfigView, 'role' | 'talos' | 'kubernetes' | 'aggregator' | 'etcd' | 'serviceAccount'> {
  readonly node: string;
}

/** Fingerprints of what the bundle and a rotation in progress hold, by target. */
export type KnownTrust = Readonly<Record<string, readonly string[]>>;

/** The CAs and keys that a node trusts and the store doesn't hold for that purpose. */
export function unknownTrust(configs: readonly NodeTrust[], known: KnownTrust): AccessItem[] {
  const found = new Map<string, Omit<AccessItem, 'detail'> & { readonly what: string; readonly nodes: Set<string> }>();
  for (const config of configs) {
    for (const { target, fingerprint, subject } of trustedBy(config)) {
      if (known[target]?.includes(fingerprint)) continue;
      const isKey = target === 'service-account';
      const entry = found.get(`${target} ${fingerprint}`) ?? {
        kind: isKey ? 'service-account-key' : 'trusted-ca',
        name: fingerprint.slice(0, 16),
        what: isKey ? 'public key' : `${target} CA${subject ? ` (${subject})` : ''}`,
        nodes: new Set<string>(),
      };
      entry.nodes.add(config.node);
      found.set(`${target} ${fingerprint}`, entry);
    }
  }
  return [...found.values()].map(({ kind, name, what, nodes }) => ({
    kind,
    name,
    detail: `${what}, accepted on ${nodeList([...nodes].sort())}`,
  }));
}

function trustedBy(config: NodeTrust): { target: string; fingerprint: string; subject?: string }[] {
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
