import { failingWorkloads, TARGETS, type TalosOperation, targetsOfOperation } from '../../../api/v1alpha1/index.ts';
import { someNames } from '../../rotation/names.ts';
import { isProgress } from '../../rotation/remedies/table.ts';
import { shownName } from '../../rotation/workloads/names.ts';
import type { Invocation } from '../command.ts';
import type { ExitName } from '../exit-codes.ts';
import { checkName } from '../export/export-bundle.ts';
import { locationOf, openTarget } from '../open-target.ts';
import { textTable } from '../text-table.ts';

/** `ichor operation list` */
export async function listOperations(invocation: Invocation): Promise<ExitName> {
  await using cluster = await openTarget(invocation, { readOnly: true, bundle: false });
  if (cluster.kind === 'directory') await checkName(invocation, cluster);
  const operations = await cluster.store.listOperations();
  const rows = operations.map(({ metadata, spec, status }) => [
    metadata.name,
    phaseOf({ metadata, spec, status }),
    status.stage,
    metadata.creationTimestamp.slice(0, 10),
    targetsText(targetsOfOperation({ spec, status })),
  ]);
  const reasons = operations.flatMap(reasonLines);
  const text =
    rows.length === 0
      ? `no operations in ${locationOf(cluster)}`
      : [textTable([['NAME', 'PHASE', 'STAGE', 'CREATED', 'TARGETS'], ...rows]), ...reasons].join('\n');
  await invocation.output.result({ items: operations }, text);
  return 'ok';
}

/** What an unfinished operation is doing, or which workloads fail after a completed one. */
function reasonLines({ metadata, status }: TalosOperation): string[] {
  if (status.phase !== 'Completed')
    return [`${metadata.name}: ${isProgress(status.reason) ? '' : `${status.reason}: `}${status.message}`];
  const failing = failingWorkloads({ status }).map(({ owner }) => shownName(owner));
  return failing.length > 0 ? [`${metadata.name}: WorkloadFailing: ${someNames(failing)}`] : [];
}

/**
 * The maximum width of a list of targets. A longer list is shown as a count, so that the table fits 80 columns.
 * `operation get` names the targets.
 */
const TARGETS_COLUMNS = 16;

function targetsText(targets: readonly string[]): string {
  if (targets.length === TARGETS.length) return 'all';
  return targets.length === 1 || targets.join().length <= TARGETS_COLUMNS
    ? targets.join()
    : `${targets.length} secrets`;
}

/** The phase to display. It shows a requested deletion or pause even before the running process has noticed it. */
function phaseOf({ metadata, spec, status }: Pick<TalosOperation, 'metadata' | 'spec' | 'status'>): string {
  if (metadata.deletionTimestamp !== undefined) return 'Deleting';
  return spec.paused ? 'Paused' : status.phase;
}
