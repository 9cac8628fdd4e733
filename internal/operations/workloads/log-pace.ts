import { awaitsOutcomes, openWorkloads, type TalosOperation } from '../../../api/v1alpha1/index.ts';

const SHORTEST_MS = 20_000;

const HOUR_MS = 3_600_000;

/** The pause between two reads, by the time since the rotation: while a workload fails, is pending or is unverified, and otherwise. */
const PAUSES_MS = {
  pods: { urgent: () => 0, idle: (ageMs: number) => Math.min(ageMs / 2, 12 * HOUR_MS) },
  logs: {
    urgent: (ageMs: number) => Math.max(SHORTEST_MS, Math.min(ageMs / 10, HOUR_MS / 4)),
    idle: (ageMs: number) => Math.max(SHORTEST_MS, ageMs / 2),
  },
};

/** After this long, the time of a read is forgotten, so that it is repeated. */
const LONGEST_MS = 7 * 24 * HOUR_MS;

/** Spaces out the reads of pods and audit logs in a process that assesses clusters again and again. */
export class LogPace {
  /** By what was read and the operation's UID. */
  readonly #readAt = new Map<string, number>();
  readonly #unstored = new Map<string, TalosOperation['status']>();

  /** Keeps outcomes that are not in the store, which would otherwise be unknown again between two reads. */
  keep({ metadata, status }: TalosOperation): void {
    this.#unstored.set(metadata.uid, status);
  }

  /** An operation with the outcomes that were kept, unless it has its own. */
  recall(operation: TalosOperation): TalosOperation {
    const { metadata, status } = operation;
    if (status.caRotation.workloadCheck?.judged) this.#unstored.delete(metadata.uid);
    return { ...operation, status: this.#unstored.get(metadata.uid) ?? status };
  }

  /** Whether to read now, for operations of one cluster. */
  take(what: keyof typeof PAUSES_MS, operations: readonly TalosOperation[], now: number): boolean {
    for (const [key, at] of this.#readAt) if (Math.abs(now - at) >= LONGEST_MS) this.#readAt.delete(key);
    const keyOf = ({ metadata }: TalosOperation): string => `${what} ${metadata.uid}`;
    const isDue = operations.some((each) => {
      const { completedAt = '', caRotation } = each.status;
      const isUrgent = !caRotation.workloadCheck?.judged || awaitsOutcomes(each) || openWorkloads(each).length > 0;
      const pauseMs = PAUSES_MS[what][isUrgent ? 'urgent' : 'idle'](now - Date.parse(completedAt));
      return Math.abs(now - (this.#readAt.get(keyOf(each)) ?? -Infinity)) >= pauseMs;
    });
    if (isDue) for (const each of operations) this.#readAt.set(keyOf(each), now);
    return isDue;
  }
}
