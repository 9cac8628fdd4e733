import { targetsOfOperation } from '../../../../api/v1alpha1/index.ts';
import type { SimMachine } from '../../../../internal/simulator/index.ts';
import { prints } from '../../../../internal/simulator/material.ts';
import { type Check, isMember } from './scene.ts';
import { inBundle } from './secrets.ts';

/**
 * apid checks a certificate only when a connection opens. So at Done, no apid process that has accepted the old Talos CA
 * is still running, unless the result names its node.
 */
export function oldConnectionsEnd(): Check {
  /** The last apid process of each node that accepted the old CA. */
  const exposed = new Map<SimMachine, string>();
  let isJudged = false;
  const processOf = ({ isUp, bootId, apid }: SimMachine): string | undefined =>
    isUp && apid.state === 'serving' ? `${bootId}/${apid.restarts}` : undefined;
  const accepts = ({ api }: SimMachine, ca: string): boolean => prints(api.accepted).some((each) => each === ca);
  return {
    property: 'O3 old connections end',
    check({ world, before }) {
      for (const machine of world.machines()) {
        const process = processOf(machine);
        if (process !== undefined && accepts(machine, inBundle(before, 'talos'))) exposed.set(machine, process);
      }
      return undefined;
    },
    wrote({ world, before, latest }) {
      const { stage, message } = latest.status;
      if (isJudged || stage !== 'Done' || !targetsOfOperation(latest).includes('talos')) return undefined;
      isJudged = true;
      const named = message.split(/[^\w-]+/);
      // Skip nodes that still accept the old CA, because `successTrue` covers those.
      const [open] = [...exposed].flatMap(([machine, process]) =>
        process === processOf(machine) &&
        isMember(world, machine) &&
        !accepts(machine, inBundle(before, 'talos')) &&
        !named.includes(machine.name)
          ? machine.name
          : [],
      );
      return open && `a connection to ${open} that was opened under the old Talos CA still works`;
    },
  };
}
