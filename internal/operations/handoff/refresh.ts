import type { SecretsBundle } from '../../../pkg/bundle/index.ts';
import { type Certificate, issueLeaf, talosAdminProfile, verifyChain } from '../../../pkg/pki/index.ts';
import type { CredentialFiles } from './credential-files.ts';
import { adminsOf, readEntries, trustOf } from './kubeconfig-entries.ts';
import type { KubeconfigFile } from './kubeconfig-text.ts';
import { adminContextOf, type NamedContext, updateTalosconfig } from './talosconfig-text.ts';

/** A client certificate with less time than this is renewed: a month, so that no long weekend comes in between. */
export const RENEW_BEFORE_MS = 30 * 24 * 3_600_000;

/** Why a client certificate that one of these CAs must have issued is to be renewed; `undefined` where it is fine. */
export function whyRenew(
  certificate: Certificate | undefined,
  authorities: readonly Certificate[],
  now: number,
): string | undefined {
  if (certificate === undefined) return 'there was none';
  const end = new Date(certificate.notAfter).toISOString();
  if (now >= certificate.notAfter) return `it expired at ${end}`;
  // Asked before its end: one of another CA does not work today.
  if (!verifyChain(certificate, authorities, { now, usage: 'client' }).ok)
    return 'it was not issued by the CA of secrets.yaml';
  return certificate.notAfter - now < RENEW_BEFORE_MS ? `it expires at ${end}` : undefined;
}

/** What became of the talosconfig. */
export interface Refreshed {
  /** In words for people; absent where nothing had to be done. */
  readonly said: string | undefined;
  readonly expires: number;
}

/** What the talosconfig is made fit for. */
export interface RefreshOptions {
  readonly files: CredentialFiles;
  readonly bundle: SecretsBundle;
  readonly now: number;
  /** Fingerprints of the CAs that identify this cluster's contexts. Default: the bundle's Talos CA. */
  readonly knownCas?: readonly string[];
  /** The context to add if the file has none for this cluster. Without it, such a file is not changed. */
  readonly fallback?: () => Promise<NamedContext>;
}

/**
 * Renews the administrator's certificate from the bundle's own CA where it
 * expired, is near its end or is from a retired CA, and leaves that CA alone as
 * the trusted one. No CA changes by it: a lost talosconfig is no dead end while
 * secrets.yaml is there.
 */
export async function refreshTalosconfig(options: RefreshOptions): Promise<Refreshed> {
  const { files, bundle, now, fallback } = options;
  const path = files.path('talosconfig');
  const ca = bundle.talos.certificate;
  const file = { text: (await files.read()).talosconfig, path, knownCas: options.knownCas ?? [ca.fingerprint] };
  const selected = adminContextOf(file) ?? (await fallback?.());
  if (selected === undefined) return { said: undefined, expires: Number.NaN };
  const why = whyRenew(selected.credentials?.certificate, [ca], now);
  const isTrustRight = selected.trust.length === 1 && selected.trust[0]?.fingerprint === ca.fingerprint;
  const kept = selected.credentials;
  if (why === undefined && isTrustRight && kept !== undefined)
    return { said: undefined, expires: kept.certificate.notAfter };
  const credentials =
    why === undefined && kept !== undefined ? kept : await issueLeaf(bundle.talos, talosAdminProfile({ now }));
  const { text, context } = updateTalosconfig(file, { ...selected, trust: [ca], credentials });
  await files.write({ talosconfig: text });
  const expires = credentials.certificate.notAfter;
  const until = new Date(expires).toISOString();
  return {
    said:
      why === undefined
        ? `Removed the old CA from ${path}`
        : `Issued an admin certificate for context "${context}" in ${path} (${why}), valid until ${until}`,
    expires,
  };
}

/** Why the kubeconfig in the directory is to be replaced; `undefined` where it is fine. */
export function whyRenewKubeconfig(file: KubeconfigFile, bundle: SecretsBundle, now: number): string | undefined {
  const [admin] = adminsOf(readEntries(file.text, file.path), file.knownCas);
  const ca = bundle.kubernetes.certificate;
  const why = whyRenew(admin?.certificate, [ca], now);
  if (admin === undefined || why !== undefined) return why;
  const isCurrent = trustOf(admin.cluster).every(({ fingerprint }) => fingerprint === ca.fingerprint);
  return isCurrent ? undefined : 'it still trusted the old CA';
}
