import type { TalosCluster } from './cluster.ts';

/** The CA that issues the admin certificate of each file. */
export const ADMIN_CREDENTIALS = { talosconfig: 'talos', kubeconfig: 'kubernetes' } as const;

export type AdminCredential = keyof typeof ADMIN_CREDENTIALS;

/** When an admin certificate expires. */
export interface AdminExpiry {
  readonly file: AdminCredential;
  /** ISO 8601. */
  readonly expires: string;
  /** The fingerprint of the CA that issued the admin certificate, or a prefix of that fingerprint. */
  readonly ca: string;
}

/**
 * The name of the TalosCluster annotation for the newest admin certificate that Ichor has seen in this file. Its value
 * is the expiry time, a space, and the CA's fingerprint.
 */
export function expiryAnnotation(file: AdminCredential): string {
  return `ichor.maesh.dev/${file}-expires`;
}

/** The admin certificate expiries in a TalosCluster's annotations. A value that is not a valid time is ignored. */
export function notedExpiries({ metadata }: Pick<TalosCluster, 'metadata'>): AdminExpiry[] {
  return (Object.keys(ADMIN_CREDENTIALS) as AdminCredential[]).flatMap((file) => {
    const [time = '', ca = ''] = (metadata.annotations?.[expiryAnnotation(file)] ?? '').split(' ');
    return Number.isNaN(Date.parse(time)) ? [] : { file, expires: new Date(time).toISOString(), ca };
  });
}

/**
 * When the admin talosconfig and kubeconfig expire, according to the TalosCluster's annotations. Omits a certificate
 * whose CA has since been replaced.
 */
export function adminExpiries(cluster: Pick<TalosCluster, 'metadata' | 'status'>): AdminExpiry[] {
  return notedExpiries(cluster).filter(({ file, ca }) =>
    cluster.status?.certificates.some(
      ({ name, fingerprint }) => name === ADMIN_CREDENTIALS[file] && fingerprint.startsWith(ca),
    ),
  );
}
