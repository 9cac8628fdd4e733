import type { OperationSpec } from '../../../api/v1alpha1/index.ts';
import { isApproved } from '../../rotation/membership/approvals.ts';
import type { MachineObservation, Observation } from '../../rotation/observation.ts';

/** A repair's spec with the user's approvals, and the workers that it skips for lack of one. */
export interface Approval {
  readonly spec: OperationSpec;
  readonly unapproved: readonly MachineObservation[];
}

/**
 * Approves the named nodes at their current addresses. Any other worker that needs approval is excluded, so that it does
 * not block the repair of the rest.
 */
export function withApprovals(
  observation: Observation,
  names: readonly string[],
  earlier: OperationSpec | undefined,
): Approval {
  const { operation, machines } = observation;
  const added = machines.filter(({ name }) => names.includes(name)).map(({ name, address }) => ({ name, address }));
  const nodes = [...(earlier?.repair?.nodes ?? []).filter(({ name }) => !names.includes(name)), ...added];
  const spec = { ...operation.spec, repair: { ...operation.spec.repair, ...(nodes.length > 0 && { nodes }) } };
  const seen = { ...observation, operation: { ...operation, spec } };
  const unapproved = machines.filter((node) => node.role === 'worker' && !isApproved(seen, node));
  const stillExcluded = spec.excludeNodes ?? earlier?.excludeNodes?.filter((name) => !names.includes(name));
  const excluded = [...(stillExcluded ?? []), ...unapproved.map(({ name }) => name)];
  return {
    spec: { ...spec, ...((stillExcluded || excluded.length > 0) && { excludeNodes: [...new Set(excluded)] }) },
    unapproved,
  };
}

/** The warning that accompanies the command to approve a node. */
export const DOUBT =
  'Whoever has the leaked secrets could be running such a node. Remove it unless you trust it. If you do, approve it.';

/** What to do about nodes that need approval. */
export function approvalAdvice(names: readonly string[]): string {
  return (
    'Whoever has the leaked secrets could be running such a node, so Ichor sends it nothing. If it is yours and you ' +
    `trust it, run ichor config apply --approve-node ${names.join(',')}. Otherwise delete its Node.`
  );
}

/** Names the nodes that need approval, with their addresses. */
export function unapprovedText(nodes: readonly Pick<MachineObservation, 'name' | 'address'>[]): string {
  const names = nodes.map(({ name, address }) => `${name} (${address})`).join(', ');
  return `the rotation after a leak left out or did not confirm ${names}`;
}
