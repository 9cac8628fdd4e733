import type { Blocker } from '../decision.ts';
import type { MachineObservation, Observation } from '../observation.ts';

/** The label from which Ichor takes a node's role. */
export const ROLE_LABEL = 'node-role.kubernetes.io/control-plane';

/** A node whose label and machine config give it different roles. */
export interface WrongLabel {
  readonly node: string;
  readonly message: string;
  readonly cure: string;
}

/** Whether a node without the label is worth reading: etcd lists it, or no node has the label. */
export function mayLackLabel(name: string, planes: readonly MachineObservation[]): boolean {
  const members = planes.flatMap(({ talos }) =>
    talos.known && talos.value.etcd?.known ? talos.value.etcd.value.members : [],
  );
  return planes.length === 0 || members.some((member) => member.name.split('.')[0] === name.split('.')[0]);
}

/** The nodes whose label contradicts their machine config. */
export function wrongLabels({ machines, unlabelled = [] }: Pick<Observation, 'machines' | 'unlabelled'>): WrongLabel[] {
  return [...machines, ...unlabelled].filter(({ talos }) => talos.known && talos.value.hasOtherRole).map(wrongLabelOf);
}

function wrongLabelOf({ name: node, role }: MachineObservation): WrongLabel {
  const command = `kubectl label node ${node} ${ROLE_LABEL}`;
  const [message, cure] =
    role === 'controlplane'
      ? [`${node} is a worker, but its Node has the label ${ROLE_LABEL}`, `Remove it: ${command}-`]
      : [`${node} is a control plane, but its Node lacks the label ${ROLE_LABEL}`, `Add it: ${command}=`];
  return { node, message, cure: `Ichor takes a node's role from that label. ${cure}` };
}

/**
 * Words a gate's objection about the control planes as its cause, if a label is wrong. It adds no objection and keeps
 * the reason, so the engine decides the same.
 */
export function blamingLabel<Found extends Blocker | undefined>(observation: Observation, blocker: Found): Found {
  const [first, ...others] = wrongLabels(observation);
  if (blocker === undefined || first === undefined) return blocker;
  const remedy = ({ node, cure }: WrongLabel) => ({ action: 'fix', node, description: cure }) as const;
  const message = [first, ...others].map((each) => each.message).join('; ');
  return { ...blocker, message, subject: { node: first.node }, remedies: [remedy(first), ...others.map(remedy)] };
}
