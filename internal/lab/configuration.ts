import { createPublicKey } from 'node:crypto';
import { parseAllDocuments } from 'yaml';
import { CA_TARGETS, type CaTarget } from '../../api/v1alpha1/index.ts';
import {
  type CertificateAndKey,
  keyFits,
  keyInUse,
  keyObjectOf,
  type PrivateKeyPem,
  scanCertificatesInUse,
} from '../../pkg/pki/index.ts';

/** A YAML mapping of a machine config. Every scalar is a string. */
export type Fields = { readonly [key: string]: unknown };

/** The complete machine config as the node reads it, including keys. It is never printed. */
export interface FullConfiguration {
  readonly machine: Fields;
  readonly cluster: Fields;
  /** The fields of the config's YAML document with this `kind` (Talos 1.14), or undefined if there is none. */
  document(kind: string): Fields | undefined;
}

/**
 * Parses a complete machine config. `pkg/machineconfig` reads the CAs; this covers the other fields that a node shows
 * or uses.
 *
 * @throws Error if the text is not YAML or has no v1alpha1 document; the message does not quote the text
 */
export function readFullConfiguration(text: string): FullConfiguration {
  // Keep scalars as strings, so that a token of digits is not parsed as a number.
  const documents = parseAllDocuments(text, { schema: 'failsafe', prettyErrors: false });
  const all = (Array.isArray(documents) ? documents : []).map((document) => {
    if (document.errors.length > 0) throw new Error('the configuration is not YAML');
    return asFields(document.toJS());
  });
  const legacy = all.find((each) => each.kind === undefined && each.version === 'v1alpha1');
  if (legacy === undefined) throw new Error('the configuration has no v1alpha1 document');
  return {
    machine: asFields(legacy.machine),
    cluster: asFields(legacy.cluster),
    document: (kind) => all.find((each) => each.kind === kind),
  };
}

/** Returns the value if it is a mapping, and otherwise an empty mapping. */
export function asFields(value: unknown): Fields {
  return typeof value === 'object' && value !== null && !Array.isArray(value) ? (value as Fields) : {};
}

/** Returns the value if it is a string, and otherwise an empty string. */
export function asText(value: unknown): string {
  return typeof value === 'string' ? value : '';
}

/** Returns the value if it is a list, and otherwise an empty list. */
export function asList(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value : [];
}

/** Decodes a base64 field. A v1alpha1 machine config stores PEM in such fields. */
export function fromBase64(value: unknown): string {
  return Buffer.from(asText(value), 'base64').toString('utf8');
}

/** The PEM of one CA: certificates (etcd's may hold several) and the key, which workers do not have. */
export interface CaPem {
  readonly certificates: string;
  readonly key: string;
}

/** Reads a CA from a machine config. As in Talos, a separate YAML document for the CA overrides the v1alpha1 fields. */
export function caPemOf(configuration: FullConfiguration, target: CaTarget): CaPem {
  const { machine, cluster } = configuration;
  switch (target) {
    case 'talos':
      return legacyCa(machine.ca);
    case 'etcd':
      return typedCa(configuration.document('EtcdCAConfig')) ?? legacyCa(asFields(cluster.etcd).ca);
    case 'kubernetes':
      return typedCa(configuration.document('KubeAPIServerCAConfig')) ?? legacyCa(cluster.ca);
    case 'kubernetes-aggregator':
      return typedCa(configuration.document('KubeAggregatorCAConfig')) ?? legacyCa(cluster.aggregatorCA);
  }
}

/**
 * The CA that a node with this config signs with. Undefined if the key is missing or does not match the certificate.
 */
export function signingCaOf(configuration: FullConfiguration, target: CaTarget): CertificateAndKey | undefined {
  const { certificates, key } = caPemOf(configuration, target);
  const [certificate] = scanCertificatesInUse(certificates).certificates;
  if (certificate === undefined || key === '') return undefined;
  try {
    const pair = { certificate, key: keyInUse(key, undefined, certificate) };
    return keyFits(certificate, pair.key) ? pair : undefined;
  } catch {
    // Treat a key that cannot be parsed as missing. Talos's own controllers cannot sign with such a key either.
    return undefined;
  }
}

/** Every private key in a config, including keys that match no certificate. Values that do not parse are skipped. */
export function privateKeysOf(configuration: FullConfiguration): readonly PrivateKeyPem[] {
  const texts = [...CA_TARGETS.map((target) => caPemOf(configuration, target).key), serviceAccountKeyOf(configuration)];
  return texts.flatMap((text) => {
    try {
      return text === '' ? [] : [keyInUse(text)];
    } catch {
      return [];
    }
  });
}

/** PEM of the key that signs service-account tokens; empty where there is none. */
export function serviceAccountKeyOf(configuration: FullConfiguration): string {
  const document = configuration.document('KubeServiceAccountConfig');
  if (document !== undefined) return asText(asFields(document.issuer).privateKey);
  return fromBase64(asFields(configuration.cluster.serviceAccount).key);
}

/** PEM of the public keys whose tokens are accepted: the signing key's own first. */
export function acceptedServiceAccountKeys(configuration: FullConfiguration): readonly string[] {
  const accepted = asFields(configuration.document('KubeServiceAccountConfig')?.accepted);
  const listed = asList(accepted.publicKeys).map(asText);
  const own = serviceAccountKeyOf(configuration);
  if (own === '') return listed;
  const key = createPublicKey(keyObjectOf(keyInUse(own)));
  return [key.export({ type: 'spki', format: 'pem' }).toString(), ...listed];
}

function legacyCa(value: unknown): CaPem {
  const ca = asFields(value);
  return { certificates: fromBase64(ca.crt), key: fromBase64(ca.key) };
}

function typedCa(document: Fields | undefined): CaPem | undefined {
  if (document === undefined) return undefined;
  const ca = asFields(document.issuingCA);
  return { certificates: asText(ca.cert), key: asText(ca.key) };
}
