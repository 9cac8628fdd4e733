import { isRepair, type Remedy } from '../../../api/v1alpha1/index.ts';
import { isApproved } from '../approved-nodes.ts';
import type { Context } from '../context.ts';
import { fix, isDraft, rotateWith, run } from './remedy.ts';

/** The remedies for the first node that may not receive secrets. */
export function forUnapproved(context: Context): Remedy[] {
  const { observation } = context;
  const node = observation.machines.find((machine) => !isApproved(observation, machine))?.name;
  if (node === undefined) return [];
  return [
    approval(context, node),
    { action: 'remove', node, description: `If you do not know ${node}, run kubectl delete node ${node}.` },
  ];
}

/** No rotation starts with a node that lacks the current secrets, so before the start a repair approves it. */
function approval(context: Context, node: string): Remedy {
  const flags = ['--approve-node', node];
  if (isDraft(context) || isRepair(context.observation.operation.spec))
    return run(`If ${node} is yours, give it the current secrets.`, ['config', 'apply', ...flags], 'spec.repair.nodes');
  if (context.observation.operation.spec.rotation?.compromised !== true)
    return fix(`If ${node} is yours, give it a config from ichor operation join-config, with talosctl apply-config.`);
  return rotateWith(context, `If ${node} is yours, let it receive the new secrets.`, {
    flags,
    field: 'spec.rotation.nodes',
  });
}
