import type { Sight } from './observer.ts';
import type { Facts, RecordedStep, WatchedRecording } from './recording.ts';
import { isMoving, type TrailStep } from './trail.ts';

/** The changes seen on the nodes, grouped by the config apply or reboot that caused them. */
export type Told = Pick<WatchedRecording, 'before' | 'beforehand' | 'steps'>;

/**
 * Attributes each change between two observations of a node to the last action that had started on that node. This
 * works because the engine verifies each action before it starts the next. An action's PKI values come from the last
 * observation that ended before the next action on that node.
 *
 * @throws Error if an action has no observation of its own, because its results are then unknown
 */
export function tell(steps: readonly TrailStep[], sights: ReadonlyMap<string, readonly Sight[]>): Told {
  const windows = new Map<TrailStep, Pick<RecordedStep, 'moved' | 'became'>>();
  const before: Record<string, Facts> = {};
  const beforehand: Record<string, string[]> = {};
  for (const [machine, seen] of sights) {
    const moving = steps.filter((step) => step.machine === machine && isMoving(step));
    const starts = [Number.NEGATIVE_INFINITY, ...moving.map(({ begunAt }) => begunAt)];
    let facts: Facts = {};
    for (const [index, start] of starts.entries()) {
      const next = starts[index + 1] ?? Number.POSITIVE_INFINITY;
      const names = namesOf(seen.filter(({ until }) => until >= start && until < next));
      const last = seen.findLast(({ from, until }) => from >= start && until < next);
      const step = moving[index - 1];
      if (last === undefined) {
        const what = step === undefined ? 'the first effect' : `${step.effect} in ${step.stage} and the next effect`;
        throw new Error(`${machine} was not seen between ${what}: the recording would have a gap`);
      }
      if (step === undefined) {
        before[machine] = last.facts;
        if (names.length > 0) beforehand[machine] = names;
      } else windows.set(step, { moved: names, became: difference(facts, last.facts) });
      facts = last.facts;
    }
  }
  return {
    before,
    beforehand,
    steps: steps.map((step) => {
      const { begunAt: _, ...told } = step;
      return { ...told, ...windows.get(step) };
    }),
  };
}

/** Lists everything that changed, without duplicates. If the node rebooted, it lists only the boot. */
function namesOf(seen: readonly Sight[]): string[] {
  const names = new Set(seen.flatMap((sight) => sight.moved));
  return names.has('boot') ? ['boot'] : [...names].sort();
}

function difference(before: Facts, after: Facts): Facts {
  return Object.fromEntries(Object.entries(after).filter(([name, value]) => before[name] !== value));
}
