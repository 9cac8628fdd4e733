import type { FileStanding } from '../handoff/standing.ts';
import type { ClusterStatus } from './status.ts';

/** The input of `ichor cluster status --check`. */
export interface CheckedStatus extends Pick<ClusterStatus, 'certificates' | 'findings'> {
  readonly credentials: readonly FileStanding[];
}

/** One line for each finding, and for each certificate that expires too soon. */
export function failedChecks(status: CheckedStatus, expiresBefore: number): string[] {
  const expiring = [
    ...status.certificates.map(({ name, expires }) => ({ what: `the ${name} CA`, expires })),
    ...status.credentials.map(({ file, expires }) => ({ what: `the admin certificate in the ${file}`, expires })),
  ].filter(({ expires }) => expires !== null && Date.parse(expires) < expiresBefore);
  return [
    ...status.findings.map(({ kind, message }) => (kind === 'Exposed' ? `exposed: ${message}` : message)),
    ...expiring.map(({ what, expires }) => `${what} is valid only until ${expires?.slice(0, 10)}`),
  ];
}
