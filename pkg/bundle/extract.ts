import type { Certificate } from '../pki/index.ts';
import { fieldAt, listAt, parseDocuments, plainValue, stringAt, YamlError } from '../yaml/index.ts';
import type { SecretsBundle } from './bundle.ts';
import { type BundleDocument, documentOf } from './document.ts';
import { BundleError } from './error.ts';
import { bundlePartsOf } from './from-config.ts';
import { type OpenBundleOptions, openFile } from './open-file.ts';
import { bundleFromParts } from './parts.ts';
import { decodeFile } from './source.ts';
import { parseStateJson, type StateSecrets, secretsInState } from './terraform.ts';

/** The kinds of file that a bundle can be extracted from. */
export const SOURCE_KINDS = ['bundle', 'terraform', 'cluster-api', 'machine-config'] as const;

/** What a bundle was extracted from. */
export interface BundleSource {
  readonly kind: (typeof SOURCE_KINDS)[number];
  /** The Terraform resource address, or the name of the Cluster API Secret. */
  readonly resource?: string | undefined;
}

/** How to extract a bundle. */
export interface ExtractOptions extends OpenBundleOptions {
  /** The Talos CAs of the wanted cluster. They select the bundle if a file holds several. */
  readonly trust?: readonly Certificate[];
}

type Candidate = BundleSource & { readonly bundle: SecretsBundle };

const MAX_CLUSTERS = 200;

/**
 * Reads a bundle from any file that holds one: a bundle, a Terraform state, a Cluster API Secret or a control plane
 * config. A bundle keeps its bytes. From the others only the bundle is taken, in the talosctl layout, and it stays
 * encrypted for the same recipients.
 */
export async function extractBundle(
  bytes: Uint8Array,
  options: ExtractOptions,
): Promise<{ readonly document: BundleDocument; readonly source: BundleSource }> {
  const { path, trust = [] } = options;
  const { plain, protection } = await openFile(bytes, options);
  const candidates = candidatesIn(decodeFile(plain, path), path);
  if (candidates.length === 0) {
    return { document: documentOf({ path, plain, protection, original: bytes }), source: { kind: 'bundle' } };
  }
  const { bundle, ...source } = choose(candidates, trust, path);
  const document = documentOf({
    path,
    plain: bundleFromParts(bundle, { path }).expose(),
    protection: protection && { ...protection, reseal: protection.sealYaml },
    original: undefined,
  });
  return { document, source };
}

function candidatesIn(text: string, path: string): Candidate[] {
  const json = parseStateJson(text, path);
  const secrets = secretsInState(json);
  if (secrets.length > 0) return fromState(secrets, path);
  const unusable = whyUnusable(text, json);
  if (unusable !== undefined) throw new BundleError('unsupported', { path }, unusable);
  const documents = json === undefined ? manifestsIn(text) : [json];
  if (documents.some((document) => fieldAt(document, 'machine') !== undefined)) {
    return [{ kind: 'machine-config', bundle: bundlePartsOf(text, path) }];
  }
  const objects = documents.flatMap((document) => [document, ...listAt(document, 'items')]);
  return fromSecrets(
    objects.filter((object) => stringAt(object, 'kind') === 'Secret'),
    path,
  );
}

function manifestsIn(text: string): unknown[] {
  if (!/\b(machine|kind)["']?:/.test(text)) return [];
  try {
    return parseDocuments(text, 'failsafe').map(plainValue);
  } catch (error) {
    // The bundle reader reports it, and also recognises masked values and templates.
    if (error instanceof YamlError) return [];
    throw error;
  }
}

function whyUnusable(text: string, json: unknown): string | undefined {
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

function fromState(secrets: readonly StateSecrets[], path: string): Candidate[] {
  const distinct = new Map(secrets.map(({ value, resource }) => [JSON.stringify(value), resource]));
  return limited([...distinct], path).map(([text, resource]) => ({
    kind: 'terraform',
    resource,
    bundle: bundleIn(Buffer.from(text), `${path} (${resource ?? 'machine_secrets'})`),
  }));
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
    bundle: bundleIn(bytes, `${path} (bundle)`),
  }));
}

function limited<T>(bundles: readonly T[], path: string): readonly T[] {
  if (bundles.length <= MAX_CLUSTERS) return bundles;
  throw new BundleError('malformed', { path }, `exceeds the limit of ${MAX_CLUSTERS} clusters`);
}

function bundleIn(plain: Uint8Array, path: string): SecretsBundle {
  return documentOf({ path, plain, protection: undefined, original: undefined }).bundle;
}

function choose(candidates: readonly Candidate[], trust: readonly Certificate[], path: string): Candidate {
  const matching = candidates.filter(({ bundle }) =>
    trust.some(({ fingerprint }) => fingerprint === bundle.talos.certificate.fingerprint),
  );
  const [only, another] = candidates.length === 1 ? candidates : matching;
  if (only !== undefined && another === undefined) return only;
  const names = candidates.map(({ resource }) => resource ?? 'machine_secrets').join(', ');
  throw new BundleError(
    'mismatch',
    { path },
    `holds ${candidates.length} different bundles (${names}), and ${matching.length} of them match the talosconfig. ` +
      "Select the cluster's context, or import a file with only its bundle",
  );
}
