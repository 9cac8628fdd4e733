import { FINDING_KINDS } from '../../../api/v1alpha1/index.ts';
import type { CheckedStatus } from './check.ts';

/** The findings and the expiry of the certificates in the Prometheus text format, named as the controller names them. */
export function statusMetrics(
  cluster: string,
  { certificates, credentials, findings }: CheckedStatus,
  now: number,
): string {
  const quoted = cluster.replaceAll(/["\\]/g, '\\$&').replaceAll('\n', '\\n');
  const gauge = (name: string, help: string, label: string, rows: readonly [string, number][]): string[] => [
    `# HELP ${name} ${help}`,
    `# TYPE ${name} gauge`,
    ...rows.map(([key, value]) => `${name}{cluster="${quoted}",${label}="${key}"} ${value}`),
  ];
  return [
    ...gauge(
      'ichor_cluster_certificate_expiry_timestamp_seconds',
      'When a CA in the bundle expires.',
      'ca',
      certificates.map(({ name, expires }) => [name, Date.parse(expires) / 1_000]),
    ),
    ...gauge(
      'ichor_cluster_admin_credential_expiry_timestamp_seconds',
      'When an admin certificate expires.',
      'credential',
      credentials.flatMap(({ file, expires }) => (expires === null ? [] : [[file, Date.parse(expires) / 1_000]])),
    ),
    ...gauge(
      'ichor_cluster_findings',
      'How many findings of each kind the cluster has.',
      'kind',
      FINDING_KINDS.map((kind) => [kind, findings.filter((each) => each.kind === kind).length]),
    ),
    '# HELP ichor_cluster_last_check_timestamp_seconds When the cluster was last read.',
    '# TYPE ichor_cluster_last_check_timestamp_seconds gauge',
    `ichor_cluster_last_check_timestamp_seconds{cluster="${quoted}"} ${now / 1_000}`,
    '',
  ].join('\n');
}
