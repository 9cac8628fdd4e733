import type { KeyRotationStatus } from '../../../api/v1alpha1/index.ts';

/** One metric of a key rotation, without the prefix and the labels that identify the operation. */
export interface KeyMetric {
  readonly name: string;
  readonly help: string;
  readonly samples: readonly { readonly labels: Readonly<Record<string, string>>; readonly value: number }[];
}

/** The metrics of a key rotation's status at `now`, in milliseconds since the epoch. */
export function keyMetricsOf(
  operation: string,
  { history, rewrite, failures = 0, lastProgressAt }: KeyRotationStatus,
  now: number,
): KeyMetric[] {
  const migration = history.find((entry) => entry.operation === operation);
  const end = migration?.endedAt === undefined ? now : Date.parse(migration.endedAt);
  const metric = (name: string, help: string, value: number | undefined, labels = {}): KeyMetric => ({
    name,
    help,
    samples: value === undefined ? [] : [{ labels, value }],
  });
  return [
    metric('migration_state', 'The state of the encryption key change.', migration && 1, { state: migration?.state }),
    metric(
      'migration_duration_seconds',
      'How long the encryption key change has taken.',
      migration && (end - Date.parse(migration.startedAt)) / 1_000,
    ),
    metric('failures', 'Failed calls and rewrite rounds of this key rotation.', failures),
    metric('objects_rewritten', 'Objects rewritten in the current round.', rewrite?.done),
    metric('objects', 'Objects to rewrite in the current round.', rewrite?.total),
    metric(
      'last_progress_time_seconds',
      'When the key rotation last advanced, in seconds since the epoch.',
      lastProgressAt === undefined ? undefined : Date.parse(lastProgressAt) / 1_000,
    ),
  ];
}
