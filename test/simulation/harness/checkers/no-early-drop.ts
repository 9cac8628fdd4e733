import type { CaTarget } from '../../../../api/v1alpha1/index.ts';
import { printsIn } from '../../ports/prints-in.ts';
import type { Checker, Moment } from '../run.ts';
import { acceptedBy, issuerOf, pairOf } from './material.ts';

/**
 * Checks invariant S5: once any node rejects the old CA, nothing presents a certificate from that CA, and pods are
 * given the new one.
 */
export function noEarlyDrop(): Checker {
  return {
    property: 'S5 no early drop',
    check(moment) {
      for (const target of moment.scenario.targets) {
        const why = dropped(moment, target);
        if (why !== undefined) return why;
      }
      return undefined;
    },
  };
}

function dropped(moment: Moment, target: CaTarget): string | undefined {
  const { world } = moment;
  const pair = pairOf(moment, target);
  const first = world.machines().find((machine) => {
    const accepted = acceptedBy(machine, target);
    return accepted !== undefined && !accepted.includes(pair.old);
  });
  if (first === undefined) return undefined;
  const late = world.machines().find((machine) => machine.isUp && issuerOf(machine, target) === pair.old);
  if (late !== undefined)
    return `${first.name} dropped the old ${target} CA while ${late.name} still shows a leaf of it`;
  if (target !== 'kubernetes') return undefined;
  for (const [namespace, pem] of world.kubernetes.rootCas) {
    if (!printsIn(pem).includes(pair.new))
      return `${first.name} dropped the old Kubernetes CA while ${namespace} lacks the new one`;
  }
  return undefined;
}
