import type { FileStanding } from '../handoff/standing.ts';
import { exposedLines } from './exposed.ts';
import type { ClusterStatus } from './status.ts';

/** What `ichor cluster status --check` judges. */
export interface CheckedStatus
  extends Pick<
    ClusterStatus,
    'certificates' | 'machines' | 'incomplete' | 'drift' | 'exposed' | 'strandedRecords' | 'unfinished'
  > {
  readonly rebootRequired: readonly string[];
  readonly credentials: readonly FileStanding[];
}

/** One line for each problem. A node that could not be read is a problem, because it may have drifted. */
export function failedChecks(status: CheckedStatus, expiresBefore: number): string[] {
  const expiring = [
    ...status.certificates.map(({ name, expires }) => ({ what: `the ${name} CA`, expires })),
    ...status.credentials.map(({ file, expires }) => ({ what: `the admin certificate in the ${file}`, expires })),
  ].filter(({ expires }) => expires !== null && Date.parse(expires) < expiresBefore);
  return [
    ...exposedLines(status.exposed ?? []).map((line) => `exposed: ${line}`),
    ...status.drift,
    ...(status.strandedRecords ?? []).map((name) => `${name} holds an unfinished rotation that has no operation`),
    ...(status.unfinished ? [`a lost rotation of ${status.unfinished.targets.join(', ')} is unfinished`] : []),
    ...status.rebootRequired.map((name) => `${name} needs a reboot`),
    ...status.machines.filter(({ problem }) => problem !== null).map(({ name }) => `${name} could not be checked`),
    ...(status.incomplete === null ? [] : ['the list of nodes is incomplete']),
    ...expiring.map(({ what, expires }) => `${what} is valid only until ${expires?.slice(0, 10)}`),
  ];
}
