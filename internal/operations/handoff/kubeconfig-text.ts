import { type Certificate, type CertificateAndKey, Secret, writeCertificates } from '../../../pkg/pki/index.ts';
import { editYaml, type YamlEdit } from '../../../pkg/yaml/index.ts';
import { OperationError } from '../error.ts';
import {
  type AdminEntries,
  adminsOf,
  clustersTrusting,
  type Entries,
  type Entry,
  readEntries,
} from './kubeconfig-entries.ts';
import { firstSuffix } from './suffix.ts';

/** Text of a kubeconfig; it holds a private key. */
export type KubeconfigText = Secret<'kubeconfig'>;

/** The entries that give access to one cluster. */
export type KubeAccess = Omit<AdminEntries, 'certificate'>;

/** A user's kubeconfig. */
export interface KubeconfigFile {
  readonly text: string | undefined;
  readonly path: string;
  /** Fingerprints of the CAs that identify this cluster's entries. */
  readonly knownCas: readonly string[];
  /** The other files in `KUBECONFIG`. kubectl merges them by name, so new entries must avoid their names. */
  readonly siblings?: readonly Entries[];
}

const CA = 'certificate-authority-data';
const CERTIFICATE = 'client-certificate-data';
const KEY = 'client-key-data';

/** The one cluster, user and context of a kubeconfig that a Talos node issued. */
export function issuedAccess(issued: KubeconfigText): KubeAccess {
  const where = 'the kubeconfig that the node issued';
  const { clusters, users, contexts } = readEntries(issued.expose(), where);
  const [[cluster], [user], [context]] = [clusters, users, contexts];
  if (cluster && user && context && clusters.length === 1 && users.length === 1) return { cluster, user, context };
  const found = `${clusters.length} clusters, ${users.length} users and ${contexts.length} contexts`;
  throw new OperationError('unreachable', `${where} has ${found}; expected one of each`);
}

/** A kubeconfig that a Talos node issued, with other CAs and another client certificate. */
export async function withMaterial(
  issued: KubeconfigText,
  { trust, credentials }: { readonly trust: readonly Certificate[]; readonly credentials: CertificateAndKey },
): Promise<KubeconfigText> {
  const { cluster, user } = issuedAccess(issued);
  const encode = (pem: string): string => Buffer.from(pem, 'utf8').toString('base64');
  const edits = [
    setField('cluster', cluster, CA, encode(writeCertificates(trust))),
    setField('user', user, CERTIFICATE, encode(credentials.certificate.pem)),
    setField('user', user, KEY, encode(credentials.key.expose())),
  ];
  return Secret.of('kubeconfig', editYaml(issued.expose(), edits));
}

/**
 * Puts new credentials into a user's kubeconfig. In existing entries only the CA and the administrator's certificate and
 * key change. Missing entries are added under free names. The current context changes only if the cluster is new to
 * the file.
 *
 * @returns the new text, and the administrator's context in it
 */
export function updateKubeconfig(file: KubeconfigFile, fresh: KubeAccess): { text: string; context: string } {
  const text = file.text?.trim() ? file.text : 'apiVersion: v1\nkind: Config\n';
  const entries = readEntries(text, file.path);
  const clusters = clustersTrusting(entries, file.knownCas);
  const trust = clusters.map((cluster) => setField('cluster', cluster, CA, fresh.cluster.fields[CA]));
  const admins = adminsOf(entries, file.knownCas);
  const [admin] = admins;
  if (admin === undefined) {
    const { edits, context } = additions(entries, file.siblings ?? [], fresh, clusters[0]);
    return { text: editYaml(text, [...trust, ...edits]), context };
  }
  const credentials = admins
    .filter(({ certificate }) => certificate.subject === admin.certificate.subject)
    .flatMap(({ user }) => [CERTIFICATE, KEY].map((field) => setField('user', user, field, fresh.user.fields[field])));
  return { text: editYaml(text, [...trust, ...credentials]), context: admin.context.name };
}

/** As {@link updateKubeconfig}, but adds no entry: a file without an administrator gets only the CA. */
export function updateExistingEntries(file: KubeconfigFile, fresh: KubeAccess): string {
  const entries = readEntries(file.text, file.path);
  if (adminsOf(entries, file.knownCas).length > 0) return updateKubeconfig(file, fresh).text;
  const clusters = clustersTrusting(entries, file.knownCas);
  return editYaml(
    file.text ?? '',
    clusters.map((cluster) => setField('cluster', cluster, CA, fresh.cluster.fields[CA])),
  );
}

/** The kubeconfig with another current context. */
export function withCurrentContext(text: string, context: string): string {
  return editYaml(text, [{ path: ['current-context'], value: context }]);
}

function additions(
  entries: Entries,
  siblings: readonly Entries[],
  fresh: KubeAccess,
  existing: Entry | undefined,
): { edits: YamlEdit[]; context: string } {
  const kinds: (keyof KubeAccess)[] = existing === undefined ? ['cluster', 'user', 'context'] : ['user', 'context'];
  const isTaken = (kind: keyof KubeAccess, wanted: string): boolean =>
    [entries, ...siblings].some(
      (file) =>
        file[`${kind}s`].some(({ name }) => name === wanted) ||
        file.contexts.some(({ fields }) => fields[kind] === wanted),
    );
  const suffix = firstSuffix((candidate) => !kinds.some((kind) => isTaken(kind, fresh[kind].name + candidate)));
  const references = { cluster: existing?.name ?? fresh.cluster.name + suffix, user: fresh.user.name + suffix };
  const context = fresh.context.name + suffix;
  const edits: YamlEdit[] = kinds.map((kind) => ({
    path: [`${kind}s`, entries[`${kind}s`].length],
    value: {
      name: fresh[kind].name + suffix,
      [kind]: { ...fresh[kind].fields, ...(kind === 'context' && references) },
    },
  }));
  if (existing === undefined) edits.push({ path: ['current-context'], value: context });
  return { edits, context };
}

function setField(kind: 'cluster' | 'user', { index }: Entry, field: string, value: unknown): YamlEdit {
  return { path: [`${kind}s`, index, kind, field], value };
}
