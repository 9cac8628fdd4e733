import type { Target } from '../../api/v1alpha1/index.ts';
import type { Change } from '../../internal/rotation/history/changes.ts';

/** Changes written as `a>b b>c:begun`, one a day. Without an outcome, a change is completed. */
export function historyOf(text: string, target: Target = 'talos'): Change[] {
  return [...text.matchAll(/(\w+)>(\w+)(?::(\w+))?/g)].map(([, from, to = '', outcome = 'completed'], index) => {
    const at = (hour: number): string => new Date(Date.UTC(2026, 0, index + 1, hour)).toISOString();
    return {
      ...{ target, from, to, outcome: outcome as Change['outcome'] },
      ...{ operation: `rotate-${index + 1}`, uid: `uid-${index + 1}`, startedAt: at(0) },
      ...(outcome === 'completed' && { completedAt: at(1) }),
    };
  });
}
