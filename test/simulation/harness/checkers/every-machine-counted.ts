import type { CaTarget, OperationStage } from '../../../../api/v1alpha1/index.ts';
import type { SimMachine } from '../../../../internal/simulator/machine.ts';
import type { Checker, Moment } from '../run.ts';
import { acceptedBy, issuerOf, pairOf, required } from './material.ts';

/** Checks invariant S10: a stage begins only after every node has completed the previous stage. */
export function everyMachineCounted(): Checker {
  let stage: OperationStage = 'Pending';
  return {
    property: 'S10 every machine counted',
    wrote(moment) {
      if (moment.latest.status.stage === stage) return undefined;
      stage = moment.latest.status.stage;
      for (const machine of required(moment)) {
        const why = moment.scenario.targets.map((target) => whyBehind(moment, machine, target)).find(Boolean);
        if (why !== undefined) return `${stage} was entered while ${machine.name} ${why}`;
      }
      return undefined;
    },
  };
}

function whyBehind(moment: Moment, machine: SimMachine, target: CaTarget): string | undefined {
  const { stage } = moment.latest.status;
  const [accepted, pair] = [acceptedBy(machine, target), pairOf(moment, target)];
  if (accepted === undefined || stage === 'Accepting') return undefined;
  if (stage === 'AwaitingCredentials' || stage === 'Issuing')
    return accepted.includes(pair.new) ? undefined : `does not accept the new ${target} CA`;
  if (stage === 'Rewriting' || stage === 'Dropping')
    return issuerOf(machine, target) === pair.old ? `shows a leaf of the old ${target} CA` : undefined;
  return accepted.includes(pair.old) ? `still accepts the old ${target} CA` : undefined;
}
