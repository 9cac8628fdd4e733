import { Document } from 'yaml';
import { asWritten, caOf, type SecretsBundle } from './bundle.ts';
import { type BundleDocument, documentOf } from './document.ts';
import { BundleError } from './error.ts';
import { CAS_IN_FILE_ORDER, type FieldPath, type Layout, TALOSCTL_LAYOUT, TERRAFORM_LAYOUT } from './layout.ts';
import { encodePem } from './material.ts';

/** The secrets for a new bundle, taken from a control plane config or from another tool's files. */
export type BundleParts = SecretsBundle;

/**
 * Writes a bundle in the layout and order of `talosctl gen secrets`, then parses it, so that incomplete parts are
 * refused like a broken file. A caller that takes the parts from a machine config must pass only the CAs and keys that
 * sign, never those that are only accepted.
 *
 * @param source what errors call the origin of the parts, if no file has `path` yet.
 */
export function bundleFromParts(
  parts: BundleParts,
  { path, source = path }: { readonly path: string; readonly source?: string },
): BundleDocument {
  const plain = new TextEncoder().encode(renderTree(bundleFields(asWritten(parts))));
  try {
    return documentOf({ path, plain, protection: undefined, original: undefined });
  } catch (error) {
    // The line is one of a text that nobody has seen.
    if (error instanceof BundleError)
      throw new BundleError(error.kind, { path: source, field: error.field }, error.problem);
    throw error;
  }
}

/** As {@link bundleFromParts}, in the JSON of Terraform's `machine_secrets`, where an unused encryption key is null. */
export function terraformJsonFromParts(parts: BundleParts, { path }: { readonly path: string }): BundleDocument {
  const tree = new Document({});
  for (const [field, value] of fieldsIn(TERRAFORM_LAYOUT, parts)) tree.setIn(field, value ?? null);
  const plain = new TextEncoder().encode(`${JSON.stringify(tree, undefined, 2)}\n`);
  return documentOf({ path, plain, protection: undefined, original: undefined });
}

/** Every field of a bundle, in the layout and order of `talosctl gen secrets`. Exposes the keys. */
export function bundleFields(parts: BundleParts): [FieldPath, string][] {
  return fieldsIn(TALOSCTL_LAYOUT, parts).filter((entry): entry is [FieldPath, string] => entry[1] !== undefined);
}

function fieldsIn(layout: Layout, parts: BundleParts): [FieldPath, string | undefined][] {
  const values: [FieldPath, string | undefined][] = [
    [layout.clusterId, parts.clusterId],
    [layout.clusterSecret, parts.clusterSecret.expose()],
    [layout.bootstrapToken, parts.bootstrapToken.expose()],
    [layout.aescbc, parts.aescbcEncryptionSecret?.expose()],
    [layout.secretbox, parts.secretboxEncryptionSecret?.expose()],
    [layout.trustdToken, parts.trustdToken.expose()],
  ];
  for (const target of CAS_IN_FILE_ORDER) {
    // The file has the service-account key between the aggregator CA and the Talos CA.
    if (target === 'talos')
      values.push([layout.serviceAccountKey, encodePem(parts.serviceAccount.privateKey.expose())]);
    const ca = caOf(parts, target);
    values.push([layout.cas[target].certificate, encodePem(ca.certificate.pem)]);
    values.push([layout.cas[target].key, encodePem(ca.key.expose())]);
  }
  return values;
}

/** Writes YAML as talosctl does, with four-space indents and no unnecessary quotes. */
function renderTree(values: readonly (readonly [FieldPath, string])[]): string {
  const lines: string[] = [];
  let open: FieldPath = [];
  for (const [path, value] of values) {
    const parents = path.slice(0, -1);
    const shared = parents.findIndex((name, index) => open[index] !== name);
    const from = shared < 0 ? parents.length : shared;
    for (let depth = from; depth < parents.length; depth += 1) lines.push(`${'    '.repeat(depth)}${parents[depth]}:`);
    lines.push(`${'    '.repeat(parents.length)}${path.at(-1)}: ${scalar(value)}`);
    open = parents;
  }
  return `${lines.join('\n')}\n`;
}

/** Quotes a YAML value if necessary. Values that Talos generates need no quotes, but a user-chosen cluster ID may. */
function scalar(value: string): string {
  return /^[A-Za-z0-9+/_][A-Za-z0-9+/=_.-]*$/.test(value) ? value : JSON.stringify(value);
}
