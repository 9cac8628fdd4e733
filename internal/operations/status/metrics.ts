import type { CheckedStatus } from './check.ts';

/** The expiry of the CAs and the admin credentials in the Prometheus text format, named as the controller names them. */
export function expiryMetrics(cluster: string, { certificates, credentials }: CheckedStatus): string {
  const gauge = (name: string, help: string, label: string, rows: readonly [string, string | null][]): string[] => [
    `# HELP ${name} ${help}`,
    `# TYPE ${name} gauge`,
    ...rows.flatMap(([value, expires]) =>
      expires === null
        ? []
        : `${name}{cluster="${cluster.replaceAll(/["\\]/g, '\\$&').replaceAll('\n', '\\n')}",${label}="${value}"} ${Date.parse(expires) / 1_000}`,
    ),
  ];
  return [
    ...gauge(
      'ichor_cluster_certificate_expiry_timestamp_seconds',
      'When a CA in the bundle expires.',
      'ca',
      certificates.map(({ name, expires }) => [name, expires]),
    ),
    ...gauge(
      'ichor_cluster_admin_credential_expiry_timestamp_seconds',
      'When an admin certificate expires.',
      'credential',
      credentials.map(({ file, expires }) => [file, expires]),
    ),
    '',
  ].join('\n');
}
