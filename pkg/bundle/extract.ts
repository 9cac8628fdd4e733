import { type Certificate, Secret } from '../pki/index.ts';
import { fieldAt, listAt, parseDocuments, plainValue, stringAt, YamlError } from '../yaml/index.ts';
import type { SecretsBundle } from './bundle.ts';
import { differingTargets, hasFingerprint, secretsFingerprint } from './difference.ts';
import { type BundleDocument, documentOf } from './document.ts';
import { BundleError } from './error.ts';
import { bundlePartsOf, pemsInConfig } from './from-config.ts';
import { locateBundle } from './locate.ts';
import { checkNewPems, type WrittenPems } from './new-pems.ts';
import { type OpenBundleOptions, openFile } from './open-file.ts';
import { bundleFromParts } from './parts.ts';
import { isMaskedOutput, SHOW_SECRETS, secretsInStack } from './pulumi.ts';
import { lacksIdentity, pemsInBundle, readBundle } from './read.ts';
import { type SavedConfig, savedConfigs, separateObjects } from './saved-config.ts';
import { decodeFile, parseSource } from './source.ts';
import { parseStateJson, type StateSecrets, secretsInState } from './terraform.ts';

/** The kinds of file that a bundle can be extracted from. */
export const SOURCE_KINDS = ['bundle', 'terraform', 'cluster-api', 'machine-config', 'pulumi'] as const;

/** What a bundle was extracted from. */
export interface BundleSource {
  readonly kind: (typeof SOURCE_KINDS)[number];
  /** The name of the Terraform or Pulumi resource, of the Cluster API Secret, or of the node whose config was saved. */
  readonly resource?: string | undefined;
}

/** How to extract a bundle. */
export interface ExtractOptions extends OpenBundleOptions {
  /** The Talos CAs of the wanted cluster. They select the bundle if a file holds several. */
  readonly trust?: readonly Certificate[];
  /**
   * The cluster's current bundle, when extracting one to rotate to. It is used instead of `trust` to choose among
   * several bundles in a file.
   */
  readonly successorOf?: SecretsBundle;
  /** Also reads a machine config from the middle of a rotation, for the secrets that it signs with. */
  readonly midRotation?: boolean;
  /** With `successorOf`, the `secretsFingerprint` of the bundle that an earlier run chose. */
  readonly chosen?: string | undefined;
  /** The Terraform resource address or the Secret name of the wanted bundle. */
  readonly resource?: string | undefined;
}

/** The result of {@link extractBundle}. */
export interface Extracted {
  readonly document: BundleDocument;
  readonly source: BundleSource;
  /** The machine config that the bundle came from. It may hold keys that a bundle has no field for. */
  readonly config?: Secret<'machine-config'> | undefined;
}

interface Candidate extends BundleSource, Pick<Extracted, 'config'> {
  readonly bundle: SecretsBundle;
  readonly pems: readonly WrittenPems[];
  readonly isInUse?: boolean | undefined;
}

const MAX_CLUSTERS = 200;

/**
 * Reads a bundle from any file that holds one: a bundle, a Terraform state, a Pulumi stack, a Cluster API Secret, a
 * control plane config or the output of `talosctl get machineconfig`. A bundle keeps its bytes. From the others only the
 * bundle is taken, in the talosctl layout, and it stays encrypted for the same recipients.
 */
export async function extractBundle(bytes: Uint8Array, options: ExtractOptions): Promise<Extracted> {
  const { path, trust = [], successorOf, resource } = options;
  const { plain, protection } = await openFile(bytes, options);
  const all = candidatesIn(decodeFile(plain, path), options);
  const candidates = resource === undefined ? all : named(all, resource, path);
  if (candidates.length === 0) {
    const document = documentOf({ path, plain, protection, original: bytes });
    if (successorOf) checkNewPems(successorOf, document.bundle, bundleIn(plain, path).pems);
    return { document, source: { kind: 'bundle' } };
  }
  const {
    bundle,
    pems,
    config,
    isInUse: _isInUse,
    ...source
  } = successorOf ? successor(candidates, successorOf, options) : choose(candidates, trust, path);
  if (successorOf) checkNewPems(successorOf, bundle, pems);
  const document = documentOf({
    path,
    plain: bundleFromParts(bundle, { path }).expose(),
    protection: protection && { ...protection, reseal: protection.sealYaml },
    original: undefined,
  });
  return { document, source, ...(config && { config }) };
}

function candidatesIn(text: string, options: ExtractOptions): Candidate[] {
  const { path } = options;
  const json = parseStateJson(text, path);
  const secrets = secretsInState(json);
  if (secrets.length > 0) return fromState('terraform', secrets, path);
  const stack = secretsInStack(json, path);
  if (stack.length > 0) return fromState('pulumi', stack, path);
  const unusable = whyUnusable(text, json);
  if (unusable !== undefined) throw new BundleError('unsupported', { path }, unusable);
  const documents = json === undefined ? manifestsIn(text) : [json];
  const saved = savedConfigs(documents.flat());
  if (saved.length > 0) return fromSavedConfigs(saved, options);
  if (documents.some((document) => fieldAt(document, 'machine') !== undefined))
    return [fromConfig(text, path, options)];
  const objects = documents.flatMap((document) => [document, ...listAt(document, 'items')]);
  const fromClusterApi = fromSecrets(
    objects.filter((object) => stringAt(object, 'kind') === 'Secret'),
    path,
  );
  return fromClusterApi.length > 0 ? fromClusterApi : fromOtherBundle(text, options);
}

function manifestsIn(text: string): unknown[] {
  if (!/\b(machine|kind|spec)["']?:/.test(text)) return [];
  try {
    return parseDocuments(separateObjects(text), 'failsafe').map(plainValue);
  } catch (error) {
    // Leave a syntax error for the bundle reader to report, because it also recognises masked values and templates.
    if (error instanceof YamlError) return [];
    throw error;
  }
}

function whyUnusable(text: string, json: unknown): string | undefined {
  if (isMaskedOutput(text)) return SHOW_SECRETS;
  if (fieldAt(json, 'deployment') !== undefined) {
    return 'is a Pulumi stack without a talos.machine.Secrets resource. Check the stack';
  }
  if (fieldAt(json, 'encrypted_data') !== undefined) {
    return 'is an encrypted OpenTofu state. Pipe the output of tofu state pull to ichor cluster import with --secrets -';
  }
  if (fieldAt(json, 'resources') !== undefined) {
    return 'is a Terraform state without a talos_machine_secrets resource. Check the workspace';
  }
  if (json === undefined && text.includes('"talos_machine_secrets"')) {
    return 'is a Terraform state that is not valid JSON. Use the unmodified output of terraform state pull';
  }
  if (/^\s*# talm:/.test(text)) return 'is a talm node file. Use the secrets.yaml at the top of the talm project';
  return undefined;
}

function fromState(kind: 'terraform' | 'pulumi', secrets: readonly StateSecrets[], path: string): Candidate[] {
  const distinct = new Map(secrets.map((each) => [JSON.stringify(each.value), each]));
  return limited([...distinct], path).map(([text, { resource, isInUse }]) => ({
    kind,
    resource,
    isInUse,
    ...bundleIn(
      Buffer.from(text ?? ''),
      `${path} (${resource ?? (kind === 'pulumi' ? 'machineSecrets' : 'machine_secrets')})`,
    ),
  }));
}

function fromConfig(config: string, path: string, { midRotation = false }: ExtractOptions): Candidate {
  return {
    kind: 'machine-config',
    bundle: bundlePartsOf(config, path, { midRotation }),
    pems: pemsInConfig(config, path),
    config: Secret.of('machine-config', config),
  };
}

/**
 * Extracts the distinct bundles from saved machine configs. Workers hold no bundle, so their configs are skipped if
 * there is one from a control plane.
 */
function fromSavedConfigs(saved: readonly SavedConfig[], options: ExtractOptions): Candidate[] {
  const { path } = options;
  const isWorker = ({ config }: SavedConfig): boolean =>
    manifestsIn(config).some((document) => stringAt(document, 'machine', 'type') === 'worker');
  const planes = limited(saved, path).filter((each) => !isWorker(each));
  const found = (planes.length > 0 ? planes : saved).map(({ node, config }) => ({
    ...fromConfig(config, `${path} (spec${node === undefined ? '' : ` of ${node}`})`, options),
    resource: node,
  }));
  return [...Map.groupBy(found, ({ bundle }) => secretsFingerprint(bundle)).values()].flatMap((same) => same[0] ?? []);
}

/** Finds a bundle that must be rewritten: one with Pulumi's field names, or one without a cluster identity. */
function fromOtherBundle(text: string, { path, successorOf }: ExtractOptions): Candidate[] {
  const place = locateBundle(parseSource(text, path));
  const isPulumi = place.layout.format === 'pulumi';
  if (!isPulumi && !lacksIdentity(place)) return [];
  // Do not fill in a missing cluster identity in a bundle to rotate to: the cluster must end up with exactly the
  // secrets that the user supplied.
  const bundle = readBundle(place, { fillsIdentity: !successorOf });
  return [{ kind: isPulumi ? 'pulumi' : 'bundle', bundle, pems: pemsInBundle(place) }];
}

/** Cluster API's Talos bootstrap provider keeps the bundle under the key `bundle` of the Secret `CLUSTER-talos`. */
function fromSecrets(secrets: readonly unknown[], path: string): Candidate[] {
  const found = secrets.flatMap((secret) => {
    const encoded = stringAt(secret, 'data', 'bundle') ?? '';
    const bytes = Buffer.from(stringAt(secret, 'stringData', 'bundle') ?? Buffer.from(encoded, 'base64'));
    return bytes.length === 0 ? [] : [{ bytes, resource: stringAt(secret, 'metadata', 'name') }];
  });
  if (secrets.length > 0 && found.length === 0) {
    const problem =
      'is a Kubernetes Secret without a "bundle" key. For Cluster API, use the Secret CLUSTER-talos, or omit --secrets to read the bundle from a control plane';
    throw new BundleError('unsupported', { path }, problem);
  }
  return limited(found, path).map(({ bytes, resource }) => ({
    kind: 'cluster-api',
    resource,
    ...bundleIn(bytes, `${path} (bundle)`),
  }));
}

function limited<T>(bundles: readonly T[], path: string): readonly T[] {
  if (bundles.length <= MAX_CLUSTERS) return bundles;
  throw new BundleError('malformed', { path }, `exceeds the limit of ${MAX_CLUSTERS} clusters`);
}

function bundleIn(plain: Uint8Array, path: string): Pick<Candidate, 'bundle' | 'pems'> {
  const place = locateBundle(parseSource(decodeFile(plain, path), path));
  return { bundle: readBundle(place), pems: pemsInBundle(place) };
}

function namesOf(candidates: readonly Candidate[]): string {
  return candidates.map(({ resource }) => resource ?? 'machine_secrets').join(', ');
}

function named(candidates: readonly Candidate[], wanted: string, path: string): Candidate[] {
  const found = candidates.filter(({ resource }) => resource === wanted);
  if (found.length > 0) return found;
  const known = candidates.some(({ resource }) => resource)
    ? `it holds ${namesOf(candidates)}`
    : 'its bundle has no name';
  throw new BundleError('missing', { path }, `has no bundle named ${wanted}; ${known}`);
}

/**
 * Picks the bundle to rotate to: the only one, the one that an earlier run chose, or the one of two that the cluster
 * does not use. That last guess never picks a Cluster API Secret or a Terraform resource that manages nodes, because
 * those may hold another cluster's secrets.
 */
function successor(
  candidates: readonly Candidate[],
  current: SecretsBundle,
  { path, chosen }: ExtractOptions,
): Candidate {
  const known = candidates.find(({ bundle }) => candidates.length === 1 || hasFingerprint(bundle, chosen));
  if (known !== undefined) return known;
  const [other, ...more] = candidates.filter(({ bundle }) => differingTargets(bundle, current).length > 0);
  if (candidates.length === 2 && more.length === 0 && other?.isInUse === false) return other;
  const problem = `holds ${candidates.length} bundles (${namesOf(candidates)}). Name the one to rotate to: --to 'FILE#NAME'`;
  throw new BundleError('mismatch', { path }, problem);
}

function choose(candidates: readonly Candidate[], trust: readonly Certificate[], path: string): Candidate {
  const matching = candidates.filter(({ bundle }) =>
    trust.some(({ fingerprint }) => fingerprint === bundle.talos.certificate.fingerprint),
  );
  const [only, another] = candidates.length === 1 ? candidates : matching;
  if (only !== undefined && another === undefined) return only;
  throw new BundleError(
    'mismatch',
    { path },
    `holds ${candidates.length} different bundles (${namesOf(candidates)}), and ${matching.length} of them match the talosconfig. ` +
      "Select the cluster's context, or import a file with only its bundle",
  );
}
