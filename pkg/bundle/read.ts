import { actsAsCa, type CaTarget, type CertificateAndKey, Secret } from '../pki/index.ts';
import { CA_TARGETS, type SecretsBundle } from './bundle.ts';
import { BundleError } from './error.ts';
import type { BundlePlace, FieldPath } from './layout.ts';
import { type PlacedPem, readCa, readServiceAccountKey } from './material.ts';
import type { WrittenPems } from './new-pems.ts';
import { identityOr } from './placeholders.ts';
import { lineNear, maskedValue, type Value } from './source.ts';
import { decodeBase64, optionalValue, requiredValue } from './values.ts';

/**
 * Reads every value of a bundle, and refuses only what no cluster runs with. With `fillsIdentity`, a file without a
 * cluster identity gets a placeholder.
 * Errors: {@link BundleError} at the first wrong value.
 */
export function readBundle(place: BundlePlace, { fillsIdentity = false } = {}): SecretsBundle {
  const { layout } = place;
  const ca = (target: CaTarget) => readBundleCa(place, target);
  const secretbox = encryptionSecret(place, layout.secretbox);
  const aescbc = encryptionSecret(place, layout.aescbc);
  const identity = lacksIdentity(place) && fillsIdentity ? undefined : readIdentity(place);
  const bootstrapToken = Secret.of('token', requiredValue(place, layout.bootstrapToken).text);
  const trustdToken = Secret.of('token', requiredValue(place, layout.trustdToken).text);
  const talos = ca('talos');
  return {
    ...(identity ?? identityOr({ talos, trustdToken, bootstrapToken }, undefined, undefined)),
    bootstrapToken,
    trustdToken,
    ...(secretbox === undefined ? {} : { secretboxEncryptionSecret: secretbox }),
    ...(aescbc === undefined ? {} : { aescbcEncryptionSecret: aescbc }),
    talos,
    kubernetes: ca('kubernetes'),
    etcd: ca('etcd'),
    aggregator: ca('kubernetes-aggregator'),
    serviceAccount: readServiceAccountKey(pemValue(place, layout.serviceAccountKey)),
  };
}

/** The PEM fields of a bundle that {@link readBundle} reads. */
export function pemsInBundle(place: BundlePlace): WrittenPems[] {
  const { cas, serviceAccountKey } = place.layout;
  return [
    ...CA_TARGETS.map((target) => ({
      target,
      certificate: pemValue(place, cas[target].certificate),
      key: pemValue(place, cas[target].key),
    })),
    { target: 'service-account', key: pemValue(place, serviceAccountKey) },
  ];
}

/** Whether the identity is empty, as `talosctl gen secrets --from-controlplane-config` leaves it for a config without one. */
export function lacksIdentity(place: BundlePlace): boolean {
  const { map, layout } = place;
  return map.has('cluster') && [layout.clusterId, layout.clusterSecret].every((field) => !optionalValue(place, field));
}

function readIdentity(place: BundlePlace): Pick<SecretsBundle, 'clusterId' | 'clusterSecret'> {
  const { source, layout } = place;
  if (lacksIdentity(place)) {
    throw new BundleError(
      'missing',
      { path: source.path, line: lineNear(source, place.map, layout.clusterId), field: `${place.prefix}cluster.id` },
      'is missing or empty, and so is cluster.secret. If the cluster has no identity, pass this file to ichor cluster import with --secrets, which adds one',
    );
  }
  const clusterSecret = Secret.of('cluster-secret', requiredValue(place, layout.clusterSecret).text);
  return { clusterId: requiredValue(place, layout.clusterId).text, clusterSecret };
}

function encryptionSecret(place: BundlePlace, field: FieldPath): Secret<'encryption-key'> | undefined {
  const value = optionalValue(place, field);
  if (value === undefined) return undefined;
  const { length } = decodeBase64(value.text, failAt(place, value));
  // secretbox takes 32 bytes; aescbc 16, 24 or 32 (kube-apiserver's encryption configuration).
  if (![16, 24, 32].includes(length)) throw failAt(place, value)(`decodes to ${length} bytes; expected 32`);
  return Secret.of('encryption-key', value.text);
}

function readBundleCa(place: BundlePlace, target: CaTarget): CertificateAndKey {
  const fields = place.layout.cas[target];
  const certificate = pemValue(place, fields.certificate);
  const ca = readCa({ certificate, key: pemValue(place, fields.key) });
  // A cluster runs even if nothing accepts what its aggregator CA signs.
  if (actsAsCa(ca.certificate) || target === 'kubernetes-aggregator') return ca;
  const problem = `the certificate ${ca.certificate.fingerprint} is not a CA (basic constraints)`;
  throw new BundleError('malformed', certificate.at, problem);
}

function pemValue(place: BundlePlace, field: FieldPath): PlacedPem {
  const value = requiredValue(place, field);
  const fail = failAt(place, value);
  if (value.text.startsWith('-----BEGIN')) throw fail('is raw PEM; expected base64-encoded PEM');
  const pem = decodeBase64(value.text, fail).toString('utf8');
  if (/^\*+$/.test(pem.trim())) throw maskedValue(atOf(place, value));
  if (!pem.includes('-----BEGIN')) throw fail('does not decode to PEM');
  return { pem, at: atOf(place, value) };
}

function atOf(place: BundlePlace, value: Value) {
  return { path: place.source.path, line: value.line, field: value.field };
}

function failAt(place: BundlePlace, value: Value): (problem: string) => BundleError {
  return (problem) => new BundleError('malformed', atOf(place, value), problem);
}
