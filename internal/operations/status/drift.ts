import { CA_TARGETS } from '../../../api/v1alpha1/index.ts';
import type { Observation } from '../../rotation/observation.ts';
import type { Drift } from '../../rotation/repair/model.ts';

/** The CAs on each node that differ from the bundle, and the nodes whose certificate no known CA has signed. */
export function driftOf({ machines }: Pick<Observation, 'machines'>): Drift[] {
  return machines.flatMap(({ name, talos }): Drift[] => {
    if (!talos.known) return talos.why === 'untrusted' ? [{ machine: name, line: `${name}: ${talos.message}` }] : [];
    return CA_TARGETS.flatMap((target) => {
      const standing = talos.value.standing[target];
      return standing.stage === 'Foreign'
        ? [{ machine: name, target, line: `${name}, ${target}: ${standing.why}` }]
        : [];
    });
  });
}

/** The drift section of the status. It never says "no drift" while a node is unread. */
export function driftLines(
  drift: readonly string[],
  machines: readonly { readonly name: string; readonly isKnown: boolean }[],
): string[] {
  if (drift.length > 0) return ['drift:', ...drift.map((line) => `  ${line}`)];
  const unread = machines.filter(({ isKnown }) => !isKnown).map(({ name }) => name);
  if (unread.length > 0) return [`drift: unknown for ${unread.join(', ')}`];
  return machines.length > 0 ? ['no drift'] : ['drift: unknown'];
}
