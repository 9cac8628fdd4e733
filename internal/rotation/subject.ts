import type { Reason, Remedy, Subject } from '../../api/v1alpha1/index.ts';
import { type Decision, machinesOf } from './decision.ts';
import type { Observation } from './observation.ts';

/** The reasons that are about the node whose turn it is to reboot. */
const AROUND_REBOOT: ReadonlySet<Reason> = new Set<Reason>([
  'EvacuatingStorage',
  'EvacuationHookRefused',
  'DrainingControlPlane',
  'RebootingEtcd',
  'RebootOverdue',
  'ReadmittingStorage',
]);

/** What a decision's message is about. If the decision names no node, the best remedy's node is used. */
export function subjectFor(decision: Decision, observation: Observation, remedies: readonly Remedy[] = []): Subject {
  const given = 'subject' in decision ? decision.subject : undefined;
  const node =
    rebootedNode(decision, observation) ??
    given?.node ??
    nodeOf(decision) ??
    remedies[0]?.node ??
    unlistingNode(decision, observation);
  const error = given?.error ?? connectionErrors(observation).find((each) => decision.message.includes(each));
  return { ...given, ...(node && { node }), ...(error && { error }) };
}

function rebootedNode({ kind, reason }: Decision, { operation }: Observation): string | undefined {
  const { etcdRebooting, etcdDraining, evacuation } = operation.status.caRotation;
  return kind !== 'act' && AROUND_REBOOT.has(reason)
    ? (etcdRebooting ?? etcdDraining ?? evacuation?.machine)
    : undefined;
}

function nodeOf(decision: Decision): string | undefined {
  if (decision.kind === 'act') return machinesOf(decision.effect)[0];
  return decision.kind === 'wait' ? decision.watch?.[0] : undefined;
}

/** The node that keeps the list of nodes incomplete: the only control plane, unless a stray Node is the cause. */
function unlistingNode(
  { reason }: Decision,
  { machines, machinesIncomplete, strayNodes }: Observation,
): string | undefined {
  if (reason !== 'MachineListIncomplete' || machinesIncomplete === undefined || strayNodes?.length) return undefined;
  const planes = machines.filter(({ role }) => role === 'controlplane');
  return planes.length === 1 ? planes[0]?.name : undefined;
}

function connectionErrors({ machines }: Observation): string[] {
  return machines
    .flatMap(({ talos, apiServer, node }) => [talos, apiServer, node])
    .flatMap((reading) =>
      reading?.known === false && (reading.why === 'unreachable' || reading.why === 'untrusted') ? reading.message : [],
    );
}
