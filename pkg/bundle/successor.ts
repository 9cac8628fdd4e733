import {
  bootstrapTokenId,
  type CaTarget,
  hasNameConstraints,
  isIntermediate,
  isKeyAlgorithm,
  keyAlgorithm,
  keyFamily,
  keyTypeOf,
  lintRotation,
} from '../pki/index.ts';
import { CA_TARGETS, caOf, type SecretsBundle } from './bundle.ts';
import { type BundleTarget, differingTargets } from './difference.ts';
import { TALOSCTL_LAYOUT } from './layout.ts';
import { unreadableInGo } from './readable.ts';

/** Why one secret of a bundle cannot replace the current one. */
export interface SuccessorProblem {
  readonly target: BundleTarget;
  /** The secret's field in the output of `talosctl gen secrets`. */
  readonly field: string;
  readonly problem: string;
}

/** How long a new CA must still be valid, because a CA that expires in mid-rotation locks everyone out. */
const LEAST_LIFETIME_DAYS = 7;

/** The allowed form of a Talos token. It is sent as gRPC metadata, which takes only printable ASCII. */
const TALOS_TOKEN = /^[!-~]{16,256}$/;
/** The form that Kubernetes requires of a bootstrap token. Talos validates none. */
const BOOTSTRAP_TOKEN = /^[0-9a-z]{6}\.[0-9a-z]{16}$/;
const CLUSTER_ID = /^[!-~]{1,256}$/;

/** The field of a bundle that holds a secret. */
export function fieldOf(target: BundleTarget): string {
  const { cas, secretbox, serviceAccountKey, trustdToken, bootstrapToken, clusterSecret } = TALOSCTL_LAYOUT;
  const fields = {
    talos: cas.talos.certificate,
    kubernetes: cas.kubernetes.certificate,
    etcd: cas.etcd.certificate,
    'kubernetes-aggregator': cas['kubernetes-aggregator'].certificate,
    'etcd-encryption': secretbox,
    'service-account': serviceAccountKey,
    'talos-token': trustdToken,
    'bootstrap-token': bootstrapToken,
    'cluster-identity': clusterSecret,
  };
  return fields[target].join('.');
}

/** Validates each secret in which `next` differs from `current`, without contacting any node. */
export function successorProblems(current: SecretsBundle, next: SecretsBundle, now: number): SuccessorProblem[] {
  return differingTargets(current, next).flatMap((target) =>
    [...problemsOf(target, { current, next, now }), ...unreadableInGo(next, target)]
      .filter((found) => found !== false)
      .map((found) =>
        typeof found === 'string' ? { target, field: fieldOf(target), problem: found } : { target, ...found },
      ),
  );
}

interface Change {
  readonly current: SecretsBundle;
  readonly next: SecretsBundle;
  readonly now: number;
}

type Found = false | string | Omit<SuccessorProblem, 'target'>;

function problemsOf(target: BundleTarget, change: Change): Found[] {
  const { current, next } = change;
  switch (target) {
    case 'etcd-encryption':
      return encryptionProblems(change);
    case 'service-account':
      return [
        !isKeyAlgorithm(keyAlgorithm(next.serviceAccount.privateKey)) && 'must have 2048, 3072 or 4096 bits',
        CA_TARGETS.some((ca) =>
          [current, next].some(
            (each) => caOf(each, ca).certificate.publicKeyFingerprint === next.serviceAccount.fingerprint,
          ),
        ) && 'is also the key of a CA',
      ];
    case 'talos-token':
      return [
        !TALOS_TOKEN.test(next.trustdToken.expose()) && 'must be 16 to 256 printable ASCII characters without spaces',
      ];
    case 'bootstrap-token':
      return [
        !BOOTSTRAP_TOKEN.test(next.bootstrapToken.expose()) &&
          'is not a valid token; expected the form abcdef.0123456789abcdef',
        bootstrapTokenId(next.bootstrapToken) === bootstrapTokenId(current.bootstrapToken) &&
          'keeps the token ID before the dot. Talos never updates the Secret of an ID, so the old token would stay valid',
      ];
    case 'cluster-identity':
      return identityProblems(change);
    default:
      return caProblems(target, change);
  }
}

function caProblems(target: CaTarget, { current, next, now }: Change): Found[] {
  const [old, fresh] = [caOf(current, target), caOf(next, target)];
  const { certificate } = fresh;
  const others = CA_TARGETS.filter((each) => each !== target).flatMap((each) => [
    { name: `the current ${each} CA`, certificate: caOf(current, each).certificate },
    { name: `the ${each} CA of the same bundle`, certificate: caOf(next, each).certificate },
  ]);
  const type = keyFamily(certificate) === keyFamily(old.certificate) ? undefined : keyTypeOf(certificate.algorithm);
  return [
    hasNameConstraints(certificate) &&
      'has name constraints. Ichor cannot verify that they allow every name and address that the nodes need',
    ...lintRotation([{ target, old, new: fresh }], { now, others }).map(({ message }) => message),
    certificate.notAfter < now + LEAST_LIFETIME_DAYS * 86_400_000 &&
      `expires at ${new Date(certificate.notAfter).toISOString()}; a new CA must be valid for ${LEAST_LIFETIME_DAYS} more days`,
    type?.isTalosOnly === true &&
      target !== 'talos' &&
      `has an ${type.family} key, which is supported only for the Talos CA. Use ECDSA or RSA`,
    isIntermediate(certificate) && (REFUSED_INTERMEDIATES[target] ?? false),
  ];
}

/** CAs that must not be intermediates. `test/e2e/own-bundle.test.ts` covers the ones that may be. */
const REFUSED_INTERMEDIATES: Readonly<Partial<Record<CaTarget, string>>> = {
  'kubernetes-aggregator':
    'is an intermediate. Every extension API server would have to accept it without its root, and Ichor cannot verify that. Use a self-signed CA',
};

function encryptionProblems({ current, next }: Change): Found[] {
  const key = next.secretboxEncryptionSecret;
  if (next.aescbcEncryptionSecret !== undefined) {
    const problem = 'Ichor rotates only to a secretbox key. Remove this field, and set secretboxencryptionsecret';
    return [{ field: TALOSCTL_LAYOUT.aescbc.join('.'), problem }];
  }
  if (key === undefined) return ['is missing, and Ichor does not turn encryption off'];
  const bytes = Buffer.from(key.expose(), 'base64');
  const held = [current.secretboxEncryptionSecret, current.aescbcEncryptionSecret];
  return [
    keyBytesProblem(key.expose()) ||
      (bytes.toString('base64') !== key.expose() && 'is not standard base64 on one line'),
    held.some((each) => each && bytes.equals(Buffer.from(each.expose(), 'base64'))) &&
      'is one of the current encryption keys. To drop the aescbc key, supply a new key',
  ];
}

function keyBytesProblem(base64: string): Found {
  const { length } = Buffer.from(base64, 'base64');
  if (length !== 32) return `decodes to ${length} bytes; expected 32`;
  return !/^[A-Za-z0-9+/]{43}=$/.test(base64.replaceAll(/[\r\n]/g, '')) && 'is not standard base64';
}

function identityProblems({ current, next }: Change): Found[] {
  const field = TALOSCTL_LAYOUT.clusterId.join('.');
  const problem = 'is unchanged; cluster.id and cluster.secret must change together';
  const [old, fresh] = [current, next].map(({ clusterSecret }) =>
    Buffer.from(clusterSecret.expose(), 'base64').toString('hex'),
  );
  return [
    keyBytesProblem(next.clusterSecret.expose()),
    next.clusterId === current.clusterId && { field, problem },
    old === fresh && problem,
    !CLUSTER_ID.test(next.clusterId) && {
      field,
      problem: 'must be at most 256 printable ASCII characters without spaces',
    },
  ];
}
