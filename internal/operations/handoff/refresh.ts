import type { SecretsBundle } from '../../../pkg/bundle/index.ts';
import { type Certificate, issueLeaf, talosAdminProfile, verifyChain } from '../../../pkg/pki/index.ts';
import { EXTENDED_KEY_USAGES, readX509 } from '../../../pkg/pki/x509-fields.ts';
import type { KeyGuard } from '../../store/files/atomic-file.ts';
import type { CredentialFiles } from './credential-files.ts';
import { adminsOf, readEntries, trustOf } from './kubeconfig-entries.ts';
import type { KubeconfigFile } from './kubeconfig-text.ts';
import { adminContextOf, type NamedContext, updateTalosconfig } from './talosconfig-text.ts';

/** A client certificate is renewed if it expires within this time. A month leaves a margin for holidays. */
export const RENEW_BEFORE_MS = 30 * 24 * 3_600_000;

/** Why a client certificate needs renewal, or `undefined` if it does not. One of these CAs must have issued it. */
export function whyRenew(
  certificate: Certificate | undefined,
  authorities: readonly Certificate[],
  now: number,
): string | undefined {
  if (certificate === undefined) return 'there was none';
  const end = new Date(certificate.notAfter).toISOString();
  if (now >= certificate.notAfter) return `it expired at ${end}`;
  // Check the issuer before the expiry, because a certificate from another CA already fails.
  if (!verifyChain(certificate, authorities, { now, usage: 'client' }).ok)
    return 'it was not issued by the CA of secrets.yaml';
  return certificate.notAfter - now < RENEW_BEFORE_MS ? `it expires at ${end}` : undefined;
}

/** As {@link whyRenew}, for a talosconfig. Early Talos releases added the server usage, which apid now refuses. */
export function whyRenewTalos(...[certificate, ...rest]: Parameters<typeof whyRenew>): string | undefined {
  const isRefused = certificate && readX509(certificate.der).extendedKeyUsages?.join() !== EXTENDED_KEY_USAGES.client;
  return isRefused ? 'Talos accepts only a certificate whose sole usage is client' : whyRenew(certificate, ...rest);
}

/** The result of refreshing a talosconfig. */
export interface Refreshed {
  /** A description of the change for the user. Absent if nothing changed. */
  readonly said: string | undefined;
  readonly expires: number;
}

/** Options for refreshing a talosconfig. */
export interface RefreshOptions {
  readonly files: CredentialFiles;
  readonly bundle: SecretsBundle;
  readonly now: number;
  readonly guard?: KeyGuard;
  /** Fingerprints of the CAs that identify this cluster's contexts. Default: the bundle's Talos CA. */
  readonly knownCas?: readonly string[];
  /** The context to add if the file has none for this cluster. Without it, such a file is not changed. */
  readonly fallback?: () => Promise<NamedContext>;
}

/**
 * Reissues the admin certificate from the bundle's CA if it has expired, expires soon or is from a retired CA, and
 * makes that CA the only trusted one. No CA is rotated. A lost talosconfig can be recreated this way from secrets.yaml.
 */
export async function refreshTalosconfig(options: RefreshOptions): Promise<Refreshed> {
  const { files, bundle, now, fallback } = options;
  const path = files.path('talosconfig');
  const ca = bundle.talos.certificate;
  const file = { text: (await files.read()).talosconfig, path, knownCas: options.knownCas ?? [ca.fingerprint] };
  const selected = adminContextOf(file) ?? (await fallback?.());
  if (selected === undefined) return { said: undefined, expires: Number.NaN };
  const why = whyRenewTalos(selected.credentials?.certificate, [ca], now);
  const isTrustRight = selected.trust.length === 1 && selected.trust[0]?.fingerprint === ca.fingerprint;
  const kept = selected.credentials;
  if (why === undefined && isTrustRight && kept !== undefined)
    return { said: undefined, expires: kept.certificate.notAfter };
  const credentials =
    why === undefined && kept !== undefined ? kept : await issueLeaf(bundle.talos, talosAdminProfile({ now }));
  const { text, context } = updateTalosconfig(file, { ...selected, trust: [ca], credentials });
  await files.write({ talosconfig: text }, options.guard);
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

/** Why the directory's kubeconfig must be replaced, or `undefined` if it need not be. */
export function whyRenewKubeconfig(file: KubeconfigFile, bundle: SecretsBundle, now: number): string | undefined {
  const [admin] = adminsOf(readEntries(file.text, file.path), file.knownCas);
  const ca = bundle.kubernetes.certificate;
  const why = whyRenew(admin?.certificate, [ca], now);
  if (admin === undefined || why !== undefined) return why;
  const isCurrent = trustOf(admin.cluster).every(({ fingerprint }) => fingerprint === ca.fingerprint);
  return isCurrent ? undefined : 'it still trusted the old CA';
}
