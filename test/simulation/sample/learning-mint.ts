import { CA_TARGETS } from '../../../api/v1alpha1/index.ts';
import { readFullConfiguration, signingCaOf } from '../../../internal/lab/configuration.ts';
import { readMachineConfig } from '../../../pkg/machineconfig/index.ts';
import { issueLeaf, keyFingerprint, verifyChain } from '../../../pkg/pki/index.ts';

/**
 * Extends the simulator's certificate source (`mint`), so that it can also issue from CAs that a real CLI run creates,
 * once a node has received them.
 */
export function learningMint(mint, clockOf) {
  const learned = new Map();
  const roots = new Map();
  async function learn(config) {
    const { talos, kubernetes, aggregator, etcd } = readMachineConfig(config, 'a config');
    const trusted = [talos, kubernetes, aggregator].flatMap((each) => each?.accepted ?? []);
    for (const root of [...trusted, ...(etcd?.bundle ?? [])]) roots.set(root.fingerprint, root);
    const configuration = readFullConfiguration(config);
    for (const ca of CA_TARGETS.flatMap((target) => signingCaOf(configuration, target) ?? [])) {
      const { fingerprint } = ca.certificate;
      roots.set(fingerprint, ca.certificate);
      if (learned.has(fingerprint) || mint.issuerOf(ca.certificate) === fingerprint) continue;
      const profile = { subject: { cn: 'simulated' }, usages: ['server', 'client'], validityMs: 86_400_000 * 365 };
      learned.set(fingerprint, { ca, leaf: await issueLeaf(ca, { ...profile, now: clockOf().now() }) });
    }
  }
  const issuers = new Map();
  function issuerOf(certificate) {
    const result = verifyChain(certificate, [...roots.values()], { now: clockOf().now(), usage: 'client' });
    return result.ok ? result.root.fingerprint : mint.issuerOf(certificate);
  }
  return {
    ...mint,
    learn: (_machine, config) => clockOf().hold(learn(config)),
    leaf: (ca) => learned.get(ca)?.leaf ?? mint.leaf(ca),
    pair(ca) {
      const known = learned.get(ca);
      if (known === undefined) return mint.pair(ca);
      known.pair ??= { certificates: [known.leaf.certificate], keyFingerprint: keyFingerprint(known.leaf.key) };
      return known.pair;
    },
    issuerOf(certificate) {
      issuers.set(certificate.fingerprint, issuers.get(certificate.fingerprint) ?? issuerOf(certificate));
      return issuers.get(certificate.fingerprint);
    },
  };
}
