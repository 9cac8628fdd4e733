import { type Certificate, type Fingerprint, scanCertificatesInUse } from '../../pki/index.ts';
import type { ConfigMapObject, KubeObject } from '../objects.ts';
import { type CallOptions, type KubeClient, pathOf } from '../transport/client.ts';
import { isKubeError } from '../transport/errors.ts';
import { listAll } from '../transport/lists.ts';
import { ROOT_CA_BUNDLE_ANNOTATION } from './root-ca-policy.ts';

/** The `kube-root-ca.crt` ConfigMap of one namespace, with which its pods verify API servers. */
export interface NamespaceRootCa {
  readonly namespace: string;
  /** The namespace is terminating, so its ConfigMap may never be recreated. */
  readonly leaving: boolean;
  /** SHA-256 of each certificate in it, in order; empty when the ConfigMap or its key is missing. */
  readonly fingerprints: readonly Fingerprint[];
  /** The certificates themselves. */
  readonly certificates: readonly Certificate[];
  /** The ConfigMap's resourceVersion; absent without a ConfigMap. */
  readonly version?: string;
  /** What is wrong with the ConfigMap, in one clause; `undefined` when nothing is. */
  readonly problem: string | undefined;
  /** Value of the annotation that marks a root CA bundle; absent without it. */
  readonly bundledAt?: string;
}

/**
 * Lists every namespace with its `kube-root-ca.crt`, sorted, including namespaces that have none. Namespaces are read
 * before ConfigMaps, so one created in between appears in the next call and is not reported as lacking its ConfigMap.
 */
export async function listRootCas(client: KubeClient, options: CallOptions = {}): Promise<readonly NamespaceRootCa[]> {
  const namespaces = await listAll<KubeObject>(client, {
    path: pathOf('api', 'v1', 'namespaces'),
    metadataOnly: true,
    doing: 'list the namespaces',
    ...options,
  });
  const maps = await listAll<ConfigMapObject>(client, {
    path: pathOf('api', 'v1', 'configmaps'),
    query: { fieldSelector: 'metadata.name=kube-root-ca.crt' },
    doing: 'list the kube-root-ca.crt of every namespace',
    ...options,
  });
  const byNamespace = new Map(maps.items.map((map) => [map.metadata.namespace, map]));
  // Nearly all namespaces hold the same text, so each text is parsed once.
  const parsed = new Map<string, Contents>();
  return namespaces.items
    .map(({ metadata }) => {
      const map = byNamespace.get(metadata.name);
      const bundledAt = map?.metadata.annotations?.[ROOT_CA_BUNDLE_ANNOTATION];
      return {
        namespace: metadata.name,
        leaving: metadata.deletionTimestamp !== undefined,
        ...read(map, parsed),
        ...(map && { version: map.metadata.resourceVersion }),
        ...(bundledAt !== undefined && { bundledAt }),
      };
    })
    .sort((a, b) => (a.namespace < b.namespace ? -1 : 1));
}

type Contents = Pick<NamespaceRootCa, 'fingerprints' | 'certificates' | 'problem'>;

const EMPTY = { fingerprints: [], certificates: [] } as const;

function read(map: ConfigMapObject | undefined, parsed: Map<string, Contents>): Contents {
  if (map === undefined) return { ...EMPTY, problem: 'there is no ConfigMap kube-root-ca.crt' };
  const pem = map.data?.['ca.crt'];
  if (pem === undefined) return { ...EMPTY, problem: 'the ConfigMap has no key ca.crt' };
  const known = parsed.get(pem);
  if (known !== undefined) return known;
  const { certificates, problems } = scanCertificatesInUse(pem);
  const contents = {
    fingerprints: certificates.map(({ fingerprint }) => fingerprint),
    certificates,
    problem: problems[0]?.message,
  };
  parsed.set(pem, contents);
  return contents;
}

/** New contents for `kube-root-ca.crt` in one namespace. */
export interface RootCaWrite {
  readonly namespace: string;
  /** The new PEM text for `ca.crt`. If absent, `ca.crt` stays as it is. */
  readonly pem?: string;
  /**
   * The time for the annotation that marks the ConfigMap as a root CA bundle. `undefined` removes the annotation, so
   * that kube-controller-manager manages the ConfigMap again.
   */
  readonly bundledAt: string | undefined;
}

/** The text that the kubelets give to the pods of a namespace as `ca.crt`. */
export async function readRootCaText(client: KubeClient, namespace: string): Promise<string | undefined> {
  const { data } = await client.request<ConfigMapObject>({
    method: 'GET',
    path: pathOf('api', 'v1', 'namespaces', namespace, 'configmaps', 'kube-root-ca.crt'),
    doing: `read kube-root-ca.crt in ${namespace}`,
  });
  return data?.['ca.crt'];
}

/** Updates `kube-root-ca.crt`. A missing one is skipped: its namespace is gone, or too new to have one. */
export async function writeRootCa(client: KubeClient, { namespace, pem, bundledAt }: RootCaWrite): Promise<void> {
  try {
    await client.request({
      method: 'PATCH',
      path: pathOf('api', 'v1', 'namespaces', namespace, 'configmaps', 'kube-root-ca.crt'),
      body: { metadata: { annotations: { [ROOT_CA_BUNDLE_ANNOTATION]: bundledAt ?? null } }, data: { 'ca.crt': pem } },
      contentType: 'application/merge-patch+json',
      doing: `update kube-root-ca.crt in ${namespace}`,
    });
  } catch (error) {
    if (!isKubeError(error, 'not-found')) throw error;
  }
}
