import { limitOf } from '../tally.ts';
import type { Journey, Step } from './journey.ts';
import { failuresOf, LIMITS } from './limits.ts';
import { type Outcome, travel } from './travel.ts';

/**
 * Minimizes a failing journey: removes steps, nodes and options as long as it still fails the same check, and does not
 * turn into a known limit.
 */
export async function shrink(journey: Journey, outcome: Outcome): Promise<{ journey: Journey; outcome: Outcome }> {
  let best = { journey, outcome };
  const attempt = async (change: Partial<Journey>): Promise<void> => {
    const candidate = { ...best.journey, ...change };
    if (JSON.stringify(candidate) === JSON.stringify(best.journey)) return;
    const found = await travel(candidate);
    if (kindOf(candidate, found) === kindOf(journey, outcome)) best = { journey: candidate, outcome: found };
  };
  for (let index = journey.steps.length - 1; index >= 0; index -= 1)
    await attempt({ steps: best.journey.steps.toSpliced(index, 1) });
  const plain = [
    { controlPlanes: 1 },
    { workers: 0 },
    { past: undefined },
    { version: '1.14.1', shape: 'typed' as const },
  ];
  for (const change of plain) await attempt({ cluster: { ...best.journey.cluster, ...change } });
  for (const [index, step] of best.journey.steps.entries()) {
    for (const [option] of Object.entries(step).filter(([key, value]) => OPTIONS.includes(key) && value)) {
      const simpler = { ...best.journey.steps[index], [option]: undefined } as Step;
      await attempt({ steps: best.journey.steps.with(index, simpler) });
    }
  }
  return best;
}

function kindOf(journey: Journey, outcome: Outcome): string | undefined {
  const [failure] = failuresOf(journey, outcome);
  return failure && (limitOf(LIMITS, failure) ?? outcome.violation?.check);
}

const OPTIONS = ['to', 'stop', 'excludes', 'prunes', 'triesFirst', 'fillsList', 'importsExport', 'imports'];
