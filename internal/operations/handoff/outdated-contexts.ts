import { dirname, resolve } from 'node:path';
import { readLimited } from '../../../pkg/files/index.ts';
import { type Certificate, certificatesInUse, verifyChain } from '../../../pkg/pki/index.ts';
import type { Talosconfig } from '../../../pkg/talos/index.ts';
import { stringAt } from '../../../pkg/yaml/index.ts';
import { certificatesIn, type Entries, type Entry } from './kubeconfig-entries.ts';

/** The certificates of one context in a talosconfig or kubeconfig. */
export interface ContextAccess {
  readonly name: string;
  readonly trust: readonly Certificate[];
  readonly client: Certificate | undefined;
}

/** The contexts of the user's files before and after a merge, and those of the file that was merged. */
export type Contexts = Readonly<Record<'before' | 'after' | 'source', readonly ContextAccess[]>>;

/**
 * The contexts that still depend on a replaced CA of this cluster after a merge: it signed their client certificate, or
 * they trust no newer one. The contexts from before the merge supply the certificates of those CAs.
 *
 * @param admin the merged certificate. Only it shows which CA is current: its file may have outdated contexts too.
 */
export function outdatedContexts(
  { before, after, source }: Contexts,
  admin: Certificate,
  knownCas: readonly string[],
): string[] {
  const known = [...before, ...source].flatMap(({ trust }) => trust).filter((ca) => knownCas.includes(ca.fingerprint));
  const current = known.filter((ca) => isSignedBy(admin, ca));
  const replaced = known.filter((ca) => !isAmong(ca, current));
  const trusts = ({ trust }: ContextAccess, cas: readonly Certificate[]): boolean =>
    trust.some((ca) => isAmong(ca, cas));
  const isOutdated = (context: ContextAccess): boolean =>
    replaced.some(
      (ca) => isSignedBy(context.client, ca) && !current.some((each) => isSignedBy(context.client, each)),
    ) ||
    (trusts(context, replaced) && !trusts(context, current));
  return current.length === 0 ? [] : after.filter(isOutdated).map(({ name }) => name);
}

function isAmong({ fingerprint }: Certificate, cas: readonly Certificate[]): boolean {
  return cas.some((each) => each.fingerprint === fingerprint);
}

/** Only the signature counts, not whether the certificate is valid now. */
function isSignedBy(client: Certificate | undefined, ca: Certificate): boolean {
  if (client === undefined) return false;
  const result = verifyChain(client, [ca], { now: client.notBefore, usage: 'client' });
  return result.ok || (result.reason !== 'unknown-issuer' && result.reason !== 'bad-signature');
}

/** The contexts of a talosconfig. */
export function talosContexts({ contexts }: Talosconfig): ContextAccess[] {
  return Object.entries(contexts).map(([name, each]) => ({
    name,
    trust: each.trust,
    client: each.credentials?.certificate,
  }));
}

const LONGEST_FILE = 1_048_576;

/** The contexts of the `KUBECONFIG` files. As in kubectl, the first file that has a name defines it. */
export function kubeContexts(
  files: readonly { readonly path: string; readonly entries: Entries }[],
): Promise<ContextAccess[]> {
  const find = (list: 'clusters' | 'users' | 'contexts', name: unknown): { path: string; entry: Entry } | undefined =>
    files
      .flatMap(({ path, entries }) => entries[list].map((entry) => ({ path, entry })))
      .find(({ entry }) => entry.name === name);
  const names = new Set(files.flatMap(({ entries }) => entries.contexts.map(({ name }) => name)));
  return Promise.all(
    [...names].map(async (name) => {
      const { cluster, user } = find('contexts', name)?.entry.fields ?? {};
      const [client] = await certificatesOf(find('users', user), 'client-certificate');
      return { name, client, trust: await certificatesOf(find('clusters', cluster), 'certificate-authority') };
    }),
  );
}

/** The certificates that an entry embeds or names as a file. There are none if they cannot be read. */
async function certificatesOf(
  found: { path: string; entry: Entry } | undefined,
  field: string,
): Promise<readonly Certificate[]> {
  if (found === undefined) return [];
  const embedded = certificatesIn(found.entry, `${field}-data`);
  const file = stringAt(found.entry.fields, field);
  if (embedded.length > 0 || !file) return embedded;
  return readLimited(resolve(dirname(found.path), file), LONGEST_FILE)
    .then((bytes) => certificatesInUse(bytes.toString('utf8'), field))
    .catch(() => []);
}
