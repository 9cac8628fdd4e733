import { CA_TARGETS, type CaTarget } from '../../api/v1alpha1/index.ts';
import { readMachineConfig } from '../../pkg/machineconfig/index.ts';
import {
  type Certificate,
  type CertificateAndKey,
  type Fingerprint,
  issueLeaf,
  keyFingerprint,
  type LeafProfile,
  type PrivateKeyPem,
  shortFingerprint,
  signRequest,
  verifyChain,
} from '../../pkg/pki/index.ts';
import { asText, privateKeysOf, readFullConfiguration, signingCaOf } from './configuration.ts';
import { inputsOf, type LeafSubject, leafProfile, usesOf } from './leaf-profiles.ts';
import { askedNames } from './other-inputs.ts';
import type { Certificates, LeafUse } from './served.ts';

/** Creates the certificate store of one lab. `now` is the lab's clock, in milliseconds since the epoch. */
export function createCertificates(options: { now(): number }): Certificates {
  const cas = new Map<Fingerprint, Certificate>();
  const signers = new Map<Fingerprint, { readonly targets: readonly CaTarget[]; readonly ca: CertificateAndKey }>();
  const leaves = new Map<string, { readonly leaf: CertificateAndKey; readonly inputs: string }>();
  const issuers = new Map<Fingerprint, Fingerprint>();
  const machines = new Map<string, LeafSubject>();
  const keys = new Map<Fingerprint, PrivateKeyPem>();

  const keyOf = (machine: string, use: LeafUse, issuer: Fingerprint): string => `${issuer}/${machine}/${use}`;

  async function prepare(subject: LeafSubject): Promise<void> {
    const missing = [...signers.values()].flatMap(({ targets, ca }) =>
      targets
        .flatMap((target) => usesOf(target, subject.role))
        .filter(
          (use) => leaves.get(keyOf(subject.name, use, ca.certificate.fingerprint))?.inputs !== inputsOf(subject, use),
        )
        .map((use) => ({ ca, use })),
    );
    await Promise.all(
      missing.map(async ({ ca, use }) => {
        const issuer = ca.certificate.fingerprint;
        const leaf = await issueLikeTalos(ca, leafProfile(subject, use, options.now()));
        const key = keyOf(subject.name, use, issuer);
        // A concurrent call may have issued this certificate meanwhile. Keep that one, because it may be in use.
        const inputs = inputsOf(subject, use);
        if (leaves.get(key)?.inputs === inputs) return;
        leaves.set(key, { leaf, inputs });
        keys.set(leaf.certificate.publicKeyFingerprint, leaf.key);
        issuers.set(leaf.certificate.fingerprint, issuer);
      }),
    );
  }

  function signerOf(fingerprint: Fingerprint): CertificateAndKey {
    const signer = signers.get(fingerprint);
    if (signer !== undefined) return signer.ca;
    throw new Error(`no configuration of the lab holds the key of CA ${shortFingerprint(fingerprint)}`);
  }

  return {
    async learn(machine, config) {
      const view = readMachineConfig(config, machine.name);
      for (const each of [view.talos, view.kubernetes, view.aggregator]) {
        for (const ca of [each?.issuing ?? [], each?.accepted ?? []].flat()) cas.set(ca.fingerprint, ca);
      }
      for (const ca of view.etcd?.bundle ?? []) cas.set(ca.fingerprint, ca);
      const configuration = readFullConfiguration(config);
      for (const target of CA_TARGETS) {
        const ca = signingCaOf(configuration, target);
        if (ca === undefined) continue;
        // Add to this CA's recorded targets, because one CA may serve several, such as Kubernetes and etcd.
        const { targets = [] } = signers.get(ca.certificate.fingerprint) ?? {};
        signers.set(ca.certificate.fingerprint, { targets: [...new Set([...targets, target])], ca });
      }
      for (const key of privateKeysOf(configuration)) keys.set(keyFingerprint(key), key);
      const { name, address, role } = machine;
      const token = asText(configuration.machine.token);
      machines.set(name, { name, address, role, endpoint: view.endpoint, asked: askedNames(configuration), token });
      await Promise.all([...machines.values()].map(prepare));
    },
    issuerOf(certificate) {
      if (cas.has(certificate.fingerprint)) return certificate.fingerprint;
      const known = issuers.get(certificate.fingerprint);
      if (known !== undefined) return known;
      const found = signerAmong(certificate, [...cas.values()]);
      if (found !== undefined) issuers.set(certificate.fingerprint, found);
      return found;
    },
    ca: (fingerprint) => cas.get(fingerprint),
    leaf(machine, use, issuer) {
      const found = leaves.get(keyOf(machine.name, use, issuer));
      if (found !== undefined) return found.leaf;
      const why = signers.has(issuer) ? 'it signs nothing of that kind' : 'no configuration of the lab holds its key';
      throw new Error(`CA ${shortFingerprint(issuer)} has no ${use} certificate of ${machine.name}: ${why}`);
    },
    key: (publicKey) => keys.get(publicKey),
    async issue(issuer: Fingerprint, profile: LeafProfile) {
      const leaf = await issueLikeTalos(signerOf(issuer), profile);
      issuers.set(leaf.certificate.fingerprint, issuer);
      return leaf;
    },
    async sign(issuer, request) {
      const certificate = await signRequest(signerOf(issuer), request, { now: options.now() });
      issuers.set(certificate.fingerprint, issuer);
      return certificate;
    },
  };
}

/** Issues a certificate from any CA, even an expired one, as Talos does. Only the TLS peer refuses the result. */
function issueLikeTalos(ca: CertificateAndKey, profile: LeafProfile): Promise<CertificateAndKey> {
  return issueLeaf(ca, { ...profile, anySigner: true, now: Math.min(profile.now, ca.certificate.notAfter) });
}

/** Finds the signing CA by signature alone, regardless of validity period and key usage. */
function signerAmong(certificate: Certificate, cas: readonly Certificate[]): Fingerprint | undefined {
  for (const usage of ['client', 'server'] as const) {
    const options = { now: certificate.notBefore, usage, clockSkewMs: Number.POSITIVE_INFINITY };
    const found = verifyChain(certificate, cas, options);
    if (found.ok) return found.root.fingerprint;
  }
  return undefined;
}
