import type { Target } from '../../api/v1alpha1/index.ts';
import type { SecretChange } from '../../internal/rotation/history/changes.ts';

/** Changes written as `a>b b>c:begun`, one a day. Without an outcome, a change is completed. */
export function historyOf(text: string, target: Target = 'talos'): SecretChange[] {
  return [...text.matchAll(/(\w+)>(\w+)(?::(\w+))?/g)].map(([, from, to = '', outcome = 'completed'], index) => {
    const at = (hour: number): string => new Date(Date.UTC(2026, 0, index + 1, hour)).toISOString();
    return {
      ...{ target, from, to, outcome: outcome as SecretChange['outcome'] },
      ...{ operation: `rotate-${index + 1}`, uid: `uid-${index + 1}`, startedAt: at(0) },
      ...(outcome === 'completed' && { completedAt: at(1) }),
    };
  });
}
