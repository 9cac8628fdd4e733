import { isRepair, type Remedy } from '../../../api/v1alpha1/index.ts';
import type { Context } from '../context.ts';
import { isApproved } from '../membership/approvals.ts';
import type { MachineObservation } from '../observation.ts';
import { fix, isDraft, rotateWith, runRepair } from './remedy.ts';

/** The remedies for the first node that may not receive secrets. */
export function forUnapproved(context: Context): Remedy[] {
  const { observation } = context;
  const machine = observation.machines.find((each) => !isApproved(observation, each));
  if (machine === undefined) return [];
  const node = machine.name;
  return [
    approval(context, machine),
    { action: 'remove', node, description: `If you do not know ${node}, run kubectl delete node ${node}.` },
  ];
}

/**
 * The remedy that approves a node. For a rotation that is only planned, it advises a repair, because no rotation starts
 * while a node lacks the current secrets.
 */
function approval(context: Context, { name: node, address }: MachineObservation): Remedy {
  const { observation, stage } = context;
  const { spec } = observation.operation;
  const flags = ['--approve-node', node];
  if (observation.distrusted?.includes(node) && spec.rotation?.compromised !== true)
    return fix(`If ${node} is yours, finish the response to the leak instead, and confirm ${node} in its plan.`);
  if (isDraft(context) || isRepair(spec))
    return runRepair(
      `If ${node} is yours, give it the current secrets.`,
      { approveNodes: [node] },
      {
        field: 'spec.repair.nodes',
        value: [...(spec.repair?.nodes ?? []), { name: node, address }],
      },
    );
  if (spec.rotation?.compromised !== true)
    return fix(
      `If ${node} is yours, give it a config from ichor operation join-config, with talosctl -n ${address} apply-config --file FILE.`,
    );
  // Before the start, setting `spec.rotation.nodes` overrides the default approvals, so list those nodes too.
  const approved = stage === 'Pending' ? observation.machines.filter((each) => isApproved(observation, each)) : [];
  const listed = spec.rotation.nodes ?? approved.map((each) => ({ name: each.name, address: each.address }));
  return rotateWith(context, `If ${node} is yours, let it receive the new secrets.`, {
    flags,
    field: 'spec.rotation.nodes',
    value: [...listed, { name: node, address }],
  });
}
