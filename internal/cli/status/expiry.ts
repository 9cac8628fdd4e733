import { basename, resolve } from 'node:path';
import { adminExpiries } from '../../../api/v1alpha1/resources/admin-credentials.ts';
import { RENEW_BEFORE_MS } from '../../operations/handoff/refresh.ts';
import { credentialStanding, type FileStanding } from '../../operations/handoff/standing.ts';
import type { CheckedStatus } from '../../operations/status/check.ts';
import { WARNING_DAYS } from '../../operations/status/materials.ts';
import { statusMetrics } from '../../operations/status/metrics.ts';
import { type CertificateStatus, certificateStatuses } from '../../operations/status/status.ts';
import { mergesCredentials } from '../../store/owner-steps.ts';
import { type Invocation, text } from '../command.ts';
import { commandFor, type OpenedTarget } from '../open-target.ts';
import { refuseOwnFile } from '../own-files.ts';
import { openMetricsFile } from '../progress/metrics-file.ts';
import { DAY_MS } from './check.ts';

/**
 * The state of the admin talosconfig and kubeconfig on this host. For a missing file, it shows the expiry that is
 * recorded on the TalosCluster.
 */
export async function adminCredentials(cluster: OpenedTarget, now: number): Promise<FileStanding[]> {
  const noted = cluster.kind === 'controller' ? adminExpiries(cluster.resource) : [];
  return (await credentialStanding(cluster.files, await cluster.store.readState(), now)).map((local) => {
    const expires = local.expires === null ? noted.find(({ file }) => file === local.file)?.expires : undefined;
    return expires
      ? { ...local, expires, standing: `${local.standing}. The newest one is valid until ${expires}` }
      : local;
  });
}

/** The commands that renew what is due, or expires before the limit of a check: the admin credentials and the CAs. */
export async function renewalLines(
  invocation: Invocation,
  cluster: OpenedTarget,
  credentials: readonly FileStanding[],
  expiresBefore: number = 0,
): Promise<string[]> {
  const { bundle } = await cluster.store.readState();
  const now = invocation.environment.clock.now();
  const command = (words: string): string => commandFor(invocation, cluster, words);
  return [
    ...(await credentialLines(invocation, cluster, credentials)),
    ...laterRenewalLines(credentials, expiresBefore, command),
    ...expiryLines(certificateStatuses(bundle, now), command, Math.round((expiresBefore - now) / DAY_MS)),
  ];
}

/** Says when to renew each admin certificate that fails a check, although `ichor cluster credentials` still keeps it. */
export function laterRenewalLines(
  credentials: readonly FileStanding[],
  expiresBefore: number,
  command: (words: string) => string,
): string[] {
  const days = RENEW_BEFORE_MS / DAY_MS;
  return credentials.flatMap(({ file, expires, due }) => {
    if (due || expires === null || Date.parse(expires) >= expiresBefore) return [];
    const last = new Date(Date.parse(expires) - RENEW_BEFORE_MS).toISOString().slice(0, 10);
    return `Ichor renews the ${file} only in its last ${days} days, so until then the check passes with --expiry-days ${days}. After ${last}, run: ${command('cluster credentials')}`;
  });
}

/** The advice for the CAs that expire soon. The status has its own next step once one has expired. */
export function expiryLines(
  certificates: readonly Pick<CertificateStatus, 'name' | 'daysLeft'>[],
  command: (words: string) => string,
  checkedDays: number = 0,
): string[] {
  const due = certificates.filter(({ daysLeft }) => daysLeft < Math.max(WARNING_DAYS, checkedDays));
  const days = Math.min(...due.map(({ daysLeft }) => daysLeft));
  if (due.length === 0 || days < 0) return [];
  const rotate = command(`cluster rotate --only ${due.map(({ name }) => name).join()}`);
  return [`A CA expires in ${days} day${days === 1 ? '' : 's'}. To replace it in time, run: ${rotate}`];
}

/** The command that issues the credentials which are missing or stale, if any are. */
async function credentialLines(
  invocation: Invocation,
  cluster: OpenedTarget,
  credentials: readonly FileStanding[],
): Promise<string[]> {
  const files = credentials.flatMap(({ file, due }) => (due ? file : []));
  if (files.length === 0) return [];
  const merges = credentials.some(({ due }) => due === 'stale') && (await mergesCredentials(cluster.store));
  const command = commandFor(invocation, cluster, `cluster credentials${merges ? ' --merge' : ''}`);
  return [`To get a new ${files.join(' and ')}, run: ${command}`];
}

/** Writes `--metrics-file`, if it is set. Errors: `usage`. */
export async function writeStatusMetrics(
  { options, environment, output }: Invocation,
  cluster: OpenedTarget,
  status: CheckedStatus,
): Promise<void> {
  const given = text(options, 'metricsFile');
  if (given === undefined) return;
  const path = resolve(environment.workingDirectory, given);
  await refuseOwnFile(path, cluster.directory);
  // Label the metrics with the store's name, not the one that the nodes report. The metrics matter most when the nodes
  // are unreachable.
  const name = cluster.kind === 'controller' ? cluster.store.name : basename(cluster.directory);
  await (await openMetricsFile(path, (line) => output.say(line))).write(
    statusMetrics(name, status, environment.clock.now()),
  );
}
