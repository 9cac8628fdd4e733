import { type Certificate, certificatesInUse } from '../../../pkg/pki/index.ts';
import {
  fieldAt,
  isMapping,
  listAt,
  type Mapping,
  mapYamlError,
  parseYaml,
  refuseEncrypted,
  stringAt,
} from '../../../pkg/yaml/index.ts';
import { OperationError } from '../error.ts';

/** One named cluster, user or context. */
export interface Entry {
  readonly name: string;
  /** Its position in its list. */
  readonly index: number;
  readonly fields: Mapping;
}

/** The entries of a kubeconfig. */
export interface Entries {
  /** Empty if no context is selected. */
  readonly current: string;
  readonly clusters: readonly Entry[];
  readonly users: readonly Entry[];
  readonly contexts: readonly Entry[];
}

/** A context with a cluster administrator's client certificate. */
export interface AdminEntries {
  readonly context: Entry;
  readonly cluster: Entry;
  readonly user: Entry;
  readonly certificate: Certificate;
}

/** Reads a kubeconfig. An empty file has no entries, as in kubectl. Errors: `directory`. */
export function readEntries(text: string | undefined, where: string): Entries {
  const refuse = (problem: string): Error => new OperationError('directory', `${where} ${problem}`);
  const root = mapYamlError(
    () => {
      refuseEncrypted(text ?? '');
      return parseYaml(text ?? '') ?? {};
    },
    ({ message }) => refuse(message),
  );
  if (!isMapping(root)) throw refuse('is not a kubeconfig; expected clusters, contexts and users');
  const entries = (kind: string): Entry[] => {
    if (!Array.isArray(root[`${kind}s`] ?? [])) throw refuse(`is not a kubeconfig: ${kind}s is not a list`);
    return listAt(root, `${kind}s`).map((entry, index) => {
      const fields = fieldAt(entry, kind);
      return { name: stringAt(entry, 'name') ?? '', index, fields: isMapping(fields) ? fields : {} };
    });
  };
  const current = stringAt(root, 'current-context') ?? '';
  return { current, clusters: entries('cluster'), users: entries('user'), contexts: entries('context') };
}

/** The CAs that a cluster entry embeds. */
export function trustOf(cluster: Entry): readonly Certificate[] {
  return certificatesIn(cluster, 'certificate-authority-data');
}

/** The cluster entries that trust one of these CA fingerprints. */
export function clustersTrusting({ clusters }: Entries, knownCas: readonly string[]): Entry[] {
  return clusters.filter((cluster) => trustOf(cluster).some(({ fingerprint }) => knownCas.includes(fingerprint)));
}

/**
 * The administrator contexts of the cluster with these CAs, the current one first. Tokens, OIDC logins, restricted
 * certificates and users shared with another cluster are left out, so they are never replaced.
 */
export function adminsOf(entries: Entries, knownCas: readonly string[]): AdminEntries[] {
  const ours = new Map<unknown, Entry>(clustersTrusting(entries, knownCas).map((each) => [each.name, each]));
  const shared = new Set(entries.contexts.flatMap(({ fields }) => (ours.has(fields.cluster) ? [] : [fields.user])));
  return entries.contexts
    .toSorted((a, b) => Number(b.name === entries.current) - Number(a.name === entries.current))
    .flatMap((context) => {
      const cluster = ours.get(context.fields.cluster);
      const user = cluster && entries.users.find(({ name }) => name === context.fields.user && !shared.has(name));
      if (cluster === undefined || user?.fields['client-key-data'] === undefined) return [];
      const [certificate] = certificatesIn(user, 'client-certificate-data');
      return certificate?.subject.includes('system:masters') ? [{ context, cluster, user, certificate }] : [];
    });
}

/** The certificates in one base64 field of an entry. */
export function certificatesIn({ fields }: Entry, field: string): readonly Certificate[] {
  try {
    return certificatesInUse(Buffer.from(stringAt(fields, field) ?? '', 'base64').toString('utf8'), field);
  } catch {
    // Ignore unparsable certificates, so that this kubeconfig entry is treated as another cluster's.
    return [];
  }
}
