import { stringify } from 'yaml';
import { bundleFromParts, type SecretsBundle } from '../../../pkg/bundle/index.ts';
import { shellQuote } from '../../../pkg/files/index.ts';
import { OperationError } from '../error.ts';
import type { Origin } from '../import/origin.ts';

/** The name of the Cluster API Cluster: that of the Secret that the bundle was imported from, or else the given one. */
export function clusterApiName(origin: Origin | undefined, given: string | undefined): string {
  const imported = origin?.kind === 'cluster-api' ? /^(.+)-talos$/.exec(origin.resource ?? '')?.[1] : undefined;
  const name = imported ?? given;
  if (name === undefined) {
    throw new OperationError('usage', 'the name of the Cluster API Cluster is not known', 'Pass it as NAME.');
  }
  if (/^[a-z0-9]([-.a-z0-9]{0,61}[a-z0-9])?$/.test(name)) return name;
  throw new OperationError('usage', `${JSON.stringify(name)} is not a valid name for a Cluster API Cluster`);
}

/** The fields that {@link clusterApiSecrets} writes. */
export const CLUSTER_API_FIELDS: readonly (readonly string[])[] = [
  ['apiVersion'],
  ['kind'],
  ['metadata', 'name'],
  ['metadata', 'labels', 'cluster.x-k8s.io/cluster-name'],
  ...['bundle', 'tls.crt', 'tls.key'].map((name) => ['data', name]),
];

/**
 * The two Secrets that the Talos bootstrap provider creates once and never updates. They have no type and no owner, so
 * an apply keeps those of the existing Secrets. Exposes the keys.
 */
export function clusterApiSecrets(bundle: SecretsBundle, cluster: string): string {
  const { certificate, key } = bundle.kubernetes;
  const secrets = {
    talos: { bundle: bundleFromParts(bundle, { path: 'bundle' }).expose() },
    ca: { 'tls.crt': certificate.pem, 'tls.key': key.expose() },
  };
  const manifests = Object.entries(secrets).map(([suffix, files]) => ({
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: { name: `${cluster}-${suffix}`, labels: { 'cluster.x-k8s.io/cluster-name': cluster } },
    data: Object.fromEntries(
      Object.entries(files).map(([name, content]) => [name, Buffer.from(content).toString('base64')]),
    ),
  }));
  // kubectl reads YAML 1.1, in which a name such as `no` or `on` needs quotes.
  return manifests.map((manifest) => stringify(manifest, { lineWidth: 0, schema: 'yaml-1.1' })).join('---\n');
}

/** The shell commands that apply the exported Secrets for Cluster API. They are chained, so they are safe to paste. */
export function clusterApiSteps(exported: string, cluster: string): string[] {
  return [
    "# Run this with the management cluster's context, set to the namespace of the Cluster.",
    `kubectl get secret ${cluster}-talos &&`,
    // A client-side apply would copy the keys into an annotation.
    `  kubectl apply --server-side --force-conflicts -f ${shellQuote(exported)} &&`,
    `  kubectl delete secret --ignore-not-found ${cluster}-kubeconfig &&`,
    `  kubectl patch clusters.cluster.x-k8s.io ${cluster} --type merge -p '{"spec":{"paused":false}}'`,
    `# The providers then rebuild ${cluster}-kubeconfig and ${cluster}-talosconfig. Delete the export afterwards.`,
    '# Existing *-bootstrap-data Secrets keep the old config. A MachinePool gives it to new nodes, so replace the pool.',
  ];
}
