import type { Target } from '../../api/v1alpha1/index.ts';
import type { SecretChange } from '../../internal/rotation/history/changes.ts';

/**
 * Builds a secret's history from text such as `a>b b>c:begun`. Each word is one change, `from>to:outcome`, a day after
 * the previous one. The outcome defaults to `completed`.
 */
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
