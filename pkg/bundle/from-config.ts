import {
  type CaTarget,
  type CertificateAndKey,
  certificatesInUse,
  isIntermediate,
  keyInUse,
  parseServiceAccountKey,
  Secret,
} from '../pki/index.ts';
import { parseDocuments, plainValue } from '../yaml/index.ts';
import { CA_TARGETS } from './bundle.ts';
import { encryptionFieldsOf } from './encryption-keys.ts';
import { BundleError } from './error.ts';
import type { WrittenPems } from './new-pems.ts';
import type { BundleParts } from './parts.ts';
import { identityOr } from './placeholders.ts';
import { readingYaml } from './source.ts';

type Tree = Readonly<Record<string, unknown>>;

/**
 * Extracts the bundle from a control plane's config, in the single-document shape, the typed documents of Talos 1.14
 * and 1.15, or a mix of both. It takes only the CAs and keys that sign, never those that are only accepted. A field
 * that talosctl requires and the cluster does not use gets a placeholder.
 *
 * @param path the name of the config in messages, such as `the configuration of cp1`
 * @param midRotation takes the signing CA from a field that holds several
 * @throws {BundleError} naming the field: `missing`, `malformed`, or `unsupported` for a worker and in the middle of a
 *   rotation
 */
export function bundlePartsOf(config: string, path: string, { midRotation = false } = {}): BundleParts {
  const source = createSource(config, path, midRotation);
  if (!['controlplane', 'init'].includes(source.text('machine.type') ?? '')) {
    throw new BundleError(
      'unsupported',
      { path, field: 'machine.type' },
      'is not controlplane; only control planes hold the keys of the certificate authorities',
    );
  }
  const seed = {
    bootstrapToken: Secret.of('token', source.need('cluster.token')),
    trustdToken: Secret.of('token', source.need('machine.token')),
    talos: source.authority('talos'),
  };
  return {
    ...seed,
    ...identityOr(
      seed,
      source.text('cluster.id') ?? source.text('DiscoveryIdentityConfig.clusterID'),
      source.text('cluster.secret') ?? source.text('DiscoveryIdentityConfig.clusterSecret'),
    ),
    ...encryptionFieldsOf(source.root, seed),
    kubernetes: source.authority('kubernetes'),
    etcd: source.authority('etcd'),
    aggregator: source.authority('kubernetes-aggregator'),
    serviceAccount: parseServiceAccountKey(signerIn(source), `${path}: the service-account key`),
  };
}

/** The PEM fields of a config that {@link bundlePartsOf} reads. */
export function pemsInConfig(config: string, path: string): WrittenPems[] {
  const source = createSource(config, path);
  const key = { pem: signerIn(source), at: { path, field: 'the service-account key' } };
  return [
    ...CA_TARGETS.map((target) => {
      const { field, certificates, key } = source.pair(target);
      const at = { path, field };
      return { target, certificate: { pem: certificates, at }, key: { pem: key, at } };
    }),
    { target: 'service-account', key },
  ];
}

function signerIn(source: Source): string {
  return source.pem('cluster.serviceAccount.key') ?? source.need('KubeServiceAccountConfig.issuer.privateKey');
}

const CA_PATHS: Readonly<Record<CaTarget, readonly string[]>> = {
  talos: ['machine.ca'],
  kubernetes: ['cluster.ca', 'KubeAPIServerCAConfig.issuingCA'],
  etcd: ['cluster.etcd.ca', 'EtcdCAConfig.issuingCA'],
  'kubernetes-aggregator': ['cluster.aggregatorCA', 'KubeAggregatorCAConfig.issuingCA'],
};

interface Source {
  /** The text at a dotted path, whose first part is `machine`, `cluster` or the kind of a document. */
  text(path: string): string | undefined;
  /** The value at the first of the paths that is set. Throws if none is. */
  need(...paths: readonly string[]): string;
  /** Decodes a base64 field of the v1alpha1 document. */
  pem(path: string): string | undefined;
  readonly root: Tree;
  /** The certificate and key at the first path that has both: `crt` in base64, or `cert` as plain PEM. */
  pair(target: CaTarget): { readonly field: string; readonly certificates: string; readonly key: string };
  /** That pair, parsed. */
  authority(target: CaTarget): CertificateAndKey;
}

function createSource(config: string, file: string, midRotation = false): Source {
  const root = readDocuments(config, file);
  const at = (path: string): unknown =>
    path.split('.').reduce<unknown>((node, key) => (isTree(node) ? node[key] : undefined), root);
  const text = (path: string): string | undefined => {
    const value = at(path);
    return typeof value === 'string' && value !== '' ? value : undefined;
  };
  const decoded = (path: string): string | undefined => {
    const value = text(path);
    return value === undefined ? undefined : Buffer.from(value, 'base64').toString('utf8');
  };
  const missing = (paths: readonly string[]): BundleError =>
    new BundleError('missing', { path: file, field: paths.join(' or ') }, `is missing${unknownHomes(root)}`);
  const pair: Source['pair'] = (target) => {
    for (const field of CA_PATHS[target]) {
      const certificates = text(`${field}.cert`) ?? decoded(`${field}.crt`);
      const key = text(`${field}.cert`) === undefined ? decoded(`${field}.key`) : text(`${field}.key`);
      if (certificates !== undefined && key !== undefined) return { field, certificates, key };
    }
    throw missing(CA_PATHS[target]);
  };
  return {
    text,
    pem: decoded,
    root,
    need(...paths) {
      const found = paths.map(text).find((value) => value !== undefined);
      if (found === undefined) throw missing(paths);
      return found;
    },
    pair,
    authority(target) {
      const { field, certificates, key } = pair(target);
      const [certificate, another] = certificatesInUse(certificates, `${file}: ${field}`);
      const isChain = certificate && isIntermediate(certificate) && another?.subject === certificate.issuer;
      if (certificate !== undefined && (another === undefined || midRotation || isChain))
        return { certificate, key: keyInUse(key, `${file}: ${field}`, certificate) };
      throw new BundleError(
        'unsupported',
        { path: file, field },
        'holds more than one certificate: the machine is in the middle of a rotation',
      );
    },
  };
}

/** The kinds of document that this file reads. */
const HOMES =
  /^(machine|cluster|Kube(APIServerCA|AggregatorCA|ServiceAccount|EtcdEncryption)Config|(DiscoveryIdentity|EtcdCA)Config)$/;

/**
 * A hint for the error about a missing secret. It names unknown document kinds with a CA, token or secret field,
 * because a newer Talos may have moved the secret there.
 */
function unknownHomes(root: Tree): string {
  const kinds = Object.entries(root)
    .filter(([kind, value]) => isTree(value) && /^\w+$/.test(kind) && !HOMES.test(kind))
    .filter(([, value]) => Object.keys(Object(value)).some((key) => /^(issuingCA|\w*(token|secret))$/i.test(key)))
    .map(([kind]) => kind);
  return kinds.length === 0 ? '' : `; it may be in ${kinds.join(' or ')}, which this version of Ichor cannot read`;
}

/** Merges all documents into one tree: the v1alpha1 fields at the top, and each typed document under its kind. */
function readDocuments(config: string, path: string): Tree {
  const root: Record<string, unknown> = {};
  for (const value of readingYaml(path, () => parseDocuments(config, 'failsafe').map(plainValue))) {
    if (!isTree(value)) continue;
    if (typeof value.kind === 'string') root[value.kind] ??= value;
    else Object.assign(root, value);
  }
  return root;
}

function isTree(value: unknown): value is Tree {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
