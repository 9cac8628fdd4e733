import { join } from 'node:path';
import type { TalosOperation } from '../../../api/v1alpha1/index.ts';
import { sealingKey } from '../../../pkg/bundle/index.ts';
import { takeBackup } from '../../operations/backup/take.ts';
import type { ClusterContext } from '../../operations/cluster-view.ts';
import { changeSpec } from '../../operations/operations.ts';
import { isFreshBackup } from '../../operations/plan/backup-note.ts';
import type { RotationPlan } from '../../operations/plan/plan.ts';
import { isOutOfAttempts, timesText } from '../../rotation/drain/attempts.ts';
import { flag, type Invocation } from '../command.ts';
import type { OpenedTarget } from '../open-target.ts';
import { announceActivity } from '../progress/activity.ts';

/** Asks whether to take a recommended step. With `--yes`, the step is declined without a prompt. */
export type Offer = (question: string) => Promise<boolean>;

/** Offers an etcd backup before a rotation that restarts API servers or reboots. If it fails, nothing starts. */
export async function offerBackup(
  offer: Offer,
  { value }: RotationPlan,
  { environment, output }: Invocation,
  cluster: ClusterContext & { readonly directory: string },
): Promise<void> {
  if (isFreshBackup(value.lastBackupAt, cluster.clock.now()) || value.outages.length === 0) return;
  if (sealingKey((await cluster.store.readBundle()).bundle) === undefined) return;
  const caveat = value.compromised ? ' The leaked bundle can decrypt this backup, so replace it afterwards.' : '';
  if (!(await offer(`Back up etcd first? Recommended.${caveat}`))) return;
  const { onActivity } = announceActivity(environment);
  const { path } = await takeBackup(
    { ...cluster, onActivity },
    {
      directory: join(cluster.directory, 'backups'),
      signal: environment.interrupted,
    },
  );
  output.say(`Backed up etcd to ${path}`);
}

/** On a terminal, offers to drain a node that has had its attempts. An unattended run gets no new ones. */
export async function offerDrain(
  { options, environment }: Invocation,
  { store }: OpenedTarget,
  operation: TalosOperation,
): Promise<void> {
  const stall = operation.status.caRotation.drainStall;
  if (stall === undefined || !isOutOfAttempts(operation, stall.machine) || flag(options, 'yes')) return;
  const what = `The drain of ${stall.machine} stopped${timesText(operation, stall.machine)}`;
  if (await environment.ask?.confirm(`${what}: ${stall.message}. Drain it again?`))
    await changeSpec(store, operation.metadata.name, {}, environment.clock.now());
}
