import { isMap, isScalar, isSeq, type YAMLMap, type YAMLSeq } from 'yaml';
import { BundleError } from './error.ts';
import { type BundlePlace, type Layout, PULUMI_LAYOUT, TALOSCTL_LAYOUT, TERRAFORM_LAYOUT } from './layout.ts';
import { mapAt, type Source } from './source.ts';

/** The maximum depth at which to look for a bundle in a Terraform document. A state has it at depth 6. */
const DEEPEST = 12;

/**
 * Finds the single bundle in a document, and its layout. The error names files that users may pass by mistake: a
 * machine config, a talosconfig or a rotation record.
 */
export function locateBundle(source: Source): BundlePlace {
  const { root, path } = source;
  refuseEncryptedValues(source);
  if (providerLayout(root) === undefined && looksLikeTalosctl(root)) {
    return { source, map: root, layout: TALOSCTL_LAYOUT, prefix: '' };
  }
  const found = [...providerBundles(root, '', 0)];
  const [first, second] = found;
  if (first === undefined) throw new BundleError('malformed', { path, line: 1 }, describeStranger(root));
  if (second !== undefined) {
    const line = source.lineOf(second.map.range?.[0] ?? 0);
    throw new BundleError(
      'malformed',
      { path, line, field: second.prefix.slice(0, -1) },
      `a second bundle (the first is ${first.prefix.slice(0, -1)}); use ichor cluster import to extract one`,
    );
  }
  return { source, ...first };
}

function looksLikeTalosctl(root: YAMLMap): boolean {
  return ['cluster', 'secrets', 'trustdinfo', 'certs'].some((key) => root.has(key)) && !root.has('machine');
}

function refuseEncryptedValues({ root, path }: Source): void {
  if (String(root.getIn(['certs', 'os', 'key'])).startsWith('ENC[')) {
    const problem = 'has SOPS-encrypted values but no sops metadata. Restore the complete file';
    throw new BundleError('encrypted', { path }, problem);
  }
}

function* providerBundles(
  node: YAMLMap | YAMLSeq,
  prefix: string,
  depth: number,
): Generator<Omit<BundlePlace, 'source'>> {
  const layout = isMap(node) ? providerLayout(node) : undefined;
  if (isMap(node) && layout !== undefined) {
    yield { map: node, layout, prefix };
    return;
  }
  if (depth > DEEPEST) return;
  const children = isMap(node)
    ? node.items.map((pair) => [String(isScalar(pair.key) ? pair.key.value : pair.key), pair.value] as const)
    : node.items.map((item, index) => [String(index), item] as const);
  for (const [name, child] of children) {
    if (isMap(child) || isSeq(child)) yield* providerBundles(child, `${prefix}${name}.`, depth + 1);
  }
}

/** Detects the Terraform or Pulumi layout by the field name of the aggregator CA, which differs in every format. */
function providerLayout(map: YAMLMap): Layout | undefined {
  return [TERRAFORM_LAYOUT, PULUMI_LAYOUT].find(
    ({ cas }) => mapAt(map, cas['kubernetes-aggregator'].key.slice(0, -1)) !== undefined,
  );
}

function describeStranger(root: YAMLMap): string {
  const expected = 'expected the output of talosctl gen secrets, or Terraform machine_secrets';
  if (root.has('machine') || root.get('apiVersion') === 'v1alpha1') {
    return `is a machine configuration; ${expected}. Use ichor cluster import to extract the bundle`;
  }
  if (root.has('metadata') && root.has('spec') && root.has('node')) {
    return `is the output of talosctl get; ${expected}. Use ichor cluster import to extract the bundle from a machineconfig resource`;
  }
  if (root.has('contexts')) return `is a talosconfig; ${expected}`;
  if (root.has('version') && root.has('checksum')) return `is a rotation record; ${expected}`;
  return `is not a bundle; ${expected}`;
}
