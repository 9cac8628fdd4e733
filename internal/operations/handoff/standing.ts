import { ADMIN_CREDENTIALS } from '../../../api/v1alpha1/resources/admin-credentials.ts';
import { messageOf } from '../../../pkg/errors/index.ts';
import type { Certificate } from '../../../pkg/pki/index.ts';
import { type ClusterState, currentCas } from '../../store/index.ts';
import type { CredentialFiles } from './credential-files.ts';
import { authoritiesFor } from './credentials.ts';
import { adminsOf, readEntries, trustOf } from './kubeconfig-entries.ts';
import { whyRenew, whyRenewTalos } from './refresh.ts';
import { adminContextOf, contextsOf } from './talosconfig-text.ts';

/** The state of one credential file, as text for the user. */
export interface FileStanding {
  readonly file: 'talosconfig' | 'kubeconfig';
  readonly standing: string;
  readonly expires: string | null;
  /** Set if `ichor cluster credentials` would write the file, and why. */
  readonly due?: 'missing' | 'stale';
}

/**
 * Describes the admin credentials in the directory, including files that are missing or unreadable. During a rotation,
 * credentials from the old CA count as valid until the switch, and those from the new CA after it.
 */
export async function credentialStanding(
  files: CredentialFiles,
  state: ClusterState,
  now: number,
): Promise<FileStanding[]> {
  const texts = await files.read();
  return (['talosconfig', 'kubeconfig'] as const).map((file) =>
    fileStanding(file, authoritiesFor(state, ADMIN_CREDENTIALS[file]).trust, now, () =>
      adminCertificateIn(file, { text: texts[file], path: files.path(file) }, state),
    ),
  );
}

/**
 * The admin client certificate in a talosconfig or kubeconfig. If no context trusts this cluster's CAs, it uses the
 * selected context, which is probably out of date.
 */
export function adminCertificateIn(
  kind: FileStanding['file'],
  { text, path }: { readonly text: string | undefined; readonly path: string },
  state: ClusterState,
): Certificate | undefined {
  const knownCas = currentCas(state);
  if (kind === 'talosconfig') {
    const file = { text, path, knownCas };
    const { context, contexts } = contextsOf(file);
    return (adminContextOf(file) ?? contexts[context])?.credentials?.certificate;
  }
  const entries = readEntries(text, path);
  const anyCa = entries.clusters.flatMap(trustOf).map(({ fingerprint }) => fingerprint);
  return (adminsOf(entries, knownCas)[0] ?? adminsOf(entries, anyCa)[0])?.certificate;
}

function fileStanding(
  file: FileStanding['file'],
  authorities: readonly Certificate[],
  now: number,
  read: () => Certificate | undefined,
): FileStanding {
  try {
    const certificate = read();
    if (certificate === undefined) return { file, standing: 'not there', expires: null, due: 'missing' };
    const why = (file === 'talosconfig' ? whyRenewTalos : whyRenew)(certificate, authorities, now);
    const expires = new Date(certificate.notAfter).toISOString();
    if (why === undefined) return { file, standing: `valid until ${expires}`, expires };
    return { file, standing: `to be renewed: ${why}`, expires, due: 'stale' };
  } catch (error) {
    return { file, standing: messageOf(error), expires: null };
  }
}
