import type { AuditEntry } from '../../internal/engine/index.ts';
import type { RecordedStep } from './recording.ts';

/** One action that Ichor took, such as a config apply or a reboot, as read from the audit trail. */
export interface TrailStep extends Omit<RecordedStep, 'moved' | 'became'> {
  /** When it was first tried, milliseconds since the epoch. */
  readonly begunAt: number;
}

/** The actions that change what a node runs. Every change seen on a node is attributed to the latest such action. */
const MOVING: readonly string[] = ['apply-config', 'apply-configs', 'reboot', 'revert-config'];

/** Whether a step changes a node's config or reboots it, and so explains the changes that follow on that node. */
export function isMoving({ effect, machine }: Pick<TrailStep, 'effect' | 'machine'>): boolean {
  return machine !== undefined && MOVING.includes(effect);
}

/**
 * Lists the actions of one operation in order, from the audit trail that every real rotation leaves. Consecutive
 * attempts at one action become one step, and an action on several nodes becomes one step per node. An action without
 * an `after` entry has an unknown outcome, because the process died during the call.
 */
export function stepsOf(entries: readonly AuditEntry[], operation: string): TrailStep[] {
  const steps: Tried[] = [];
  const [first] = entries.filter((entry) => entry.operation === operation);
  for (const entry of entries) {
    if (entry.operation !== operation || first === undefined) continue;
    const last = steps.at(-1);
    const isSame = last !== undefined && keyOf(last) === keyOf(entry);
    if (entry.phase === 'after') {
      if (isSame) steps[steps.length - 1] = { ...last, outcome: entry.outcome ?? 'unknown' };
      continue;
    }
    // An action that is repeated after it succeeded, such as the next round of a drain, is a separate step.
    if (isSame && last.outcome !== 'ok') steps[steps.length - 1] = { ...last, tries: (last.tries ?? 1) + 1 };
    else steps.push(begun(entry, Date.parse(first.time)));
  }
  return withStopsFolded(steps).flatMap(
    ({ machines, ...step }) => machines?.map((machine) => ({ ...step, machine })) ?? [step],
  );
}

/** Merges each stop of kube-apiserver into the step that follows it. */
function withStopsFolded(steps: readonly Tried[]): Tried[] {
  return steps.flatMap((step, at) => {
    const before = steps[at - 1];
    if (step.effect === 'stop-api-server') return [];
    return before?.effect === 'stop-api-server' ? { ...step, begunAt: before.begunAt, stopsFirst: true } : step;
  });
}

type Tried = TrailStep & Pick<AuditEntry, 'machines'>;

/** Builds a key that is equal for all audit entries about the same action, stage and nodes. */
function keyOf({ stage, effect, machine, machines }: Omit<Tried, 'at' | 'begunAt' | 'outcome'> | AuditEntry): string {
  return JSON.stringify([stage, effect, machine, machines]);
}

function begun(entry: AuditEntry, firstAt: number): Tried {
  const begunAt = Date.parse(entry.time);
  return {
    at: Math.round((begunAt - firstAt) / 100) / 10,
    begunAt,
    stage: entry.stage as RecordedStep['stage'],
    effect: entry.effect,
    ...(entry.machine === undefined ? {} : { machine: entry.machine }),
    ...(entry.machines === undefined ? {} : { machines: entry.machines }),
    outcome: 'unknown',
  };
}
