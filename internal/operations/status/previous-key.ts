import { cannotListSecrets } from '../../engine/repair/key-names.ts';
import { isKnown } from '../../rotation/context.ts';
import { someNames } from '../../rotation/names.ts';
import type { MachineObservation } from '../../rotation/observation.ts';

/** Puts a warning before any advice if an API server behaves as it does when it cannot decrypt a Secret. */
export function withPreviousKeyAdvice(
  advice: string,
  machines: readonly MachineObservation[],
  isRotating: boolean,
): string {
  const stuck = machines.filter(isKnown).filter(cannotListSecrets);
  // During an operation, each restart fails the same check for a moment.
  if (stuck.length === 0 || isRotating) return advice;
  return `Secrets may need the previous encryption key, because kube-apiserver on ${someNames(stuck.map(({ name }) => name))} cannot list them. Keep the previous bundle, which may have the only copy of that key. If you applied a new bundle by hand, give the control planes that key again. ${advice}`;
}
