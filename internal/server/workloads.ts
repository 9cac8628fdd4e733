import { create } from '@bufbuild/protobuf';
import type { TalosOperation } from '../../api/v1alpha1/index.ts';
import { type Operation, WorkloadRowSchema } from '../../proto/generated/ichor/v1/operation_pb.ts';
import { outcomesOf } from '../rotation/outcomes/rows.ts';
import { staleWorkloadsOf } from '../rotation/workloads/listed.ts';
import { isSkippedBy, shownName } from '../rotation/workloads/names.ts';
import { skipAnnotation, skipCommand } from '../rotation/workloads/skip.ts';

const NOT_AWAITED = 'it is skipped, so Ichor did not wait for it to come back; check that its pods are ready';

/** The table of an operation's workloads. Until they have outcomes, it shows only what Ichor has done. */
export function workloadFields(operation: TalosOperation): Pick<Operation, 'workloads' | 'workloadCount'> {
  const { items: left = [], total = 0 } = staleWorkloadsOf(operation) ?? {};
  const { awaited = [] } = operation.status.caRotation.staleWorkloads ?? {};
  const rows = [
    ...(outcomesOf(operation)?.items ?? []).map(
      ({
        owner,
        action,
        leftBecause = '',
        outcome,
        reason,
        isFailing,
        isPending,
        isDismissed,
        command = '',
        note = '',
      }) => ({
        name: shownName(owner),
        action,
        leftBecause,
        outcome,
        reason,
        failing: isFailing,
        pending: isPending === true,
        dismissed: isDismissed === true,
        command,
        note,
      }),
    ),
    ...left.map(({ owner, reason = '', command, note = '' }) => ({
      name: shownName(owner),
      action: 'Left',
      leftBecause: reason,
      command: command ?? '',
      note,
      ...(awaited.includes(owner) && {
        awaited: true,
        skipCommand: skipCommand({ owner }, skipAnnotation(operation)) ?? '',
      }),
    })),
    ...(operation.status.caRotation.workloads ?? []).map(({ owner, action, leftBecause = '', readyBefore }) => ({
      name: shownName(owner),
      action,
      leftBecause,
      note: readyBefore && isSkippedBy(operation.spec.skipWorkloads, owner) ? NOT_AWAITED : '',
    })),
  ];
  const workloads = [...Map.groupBy(rows, ({ name }) => name).values()].map(([best]) =>
    create(WorkloadRowSchema, best),
  );
  workloads.sort((a, b) => Number(b.note === NOT_AWAITED) - Number(a.note === NOT_AWAITED));
  return { workloads, workloadCount: workloads.length + total - left.length };
}
