import { CLAUSES, type RetireRequest } from '../../../api/v1alpha1/index.ts';
import { type Context, controlPlanes, hasHealthyEtcd, isKnown, timestamp } from '../context.ts';
import { act, blockedBy, type Decision, updateStatus } from '../decision.ts';
import type { EtcdReading, MachineObservation } from '../observation.ts';
import { pendingRetirements, vacancyOf } from './retirements.ts';

type EtcdMember = EtcdReading['members'][number];

/** What is left of a control plane in the cluster. */
export interface Remains {
  readonly member: EtcdMember | undefined;
  readonly hasNode: boolean;
  /** The number of etcd members without it. */
  readonly remaining: number;
}

function etcdOf({ talos }: MachineObservation): EtcdReading | undefined {
  return talos.known && talos.value.etcd?.known ? talos.value.etcd.value : undefined;
}

/** The etcd members. Uses the lists of members that see a leader, if any do, because only those lists are current. */
function etcdMembers(context: Context): EtcdMember[] {
  const readings = controlPlanes(context).flatMap((plane) => etcdOf(plane) ?? []);
  const led = readings.filter(({ leaderId }) => leaderId !== undefined);
  const members = (led.length > 0 ? led : readings).flatMap((each) => each.members);
  return [...new Map(members.map((member) => [member.id, member])).values()];
}

/** Finds the Node and the etcd member of a control plane. A member that runs on another control plane never matches. */
export function remainsOf(context: Context, { name, memberID }: RetireRequest): Remains {
  const { machines, strayNodes = [] } = context.observation;
  const members = etcdMembers(context);
  const others = controlPlanes(context).filter((plane) => plane.name !== name);
  const unclaimed = members.filter(({ id }) => !others.some((plane) => etcdOf(plane)?.memberId === id));
  // etcd uses the hostname, and a Node may have the fully qualified one.
  const member = unclaimed.find((each) =>
    memberID === undefined ? [name, name.split('.')[0]].includes(each.name) : each.id === memberID,
  );
  return {
    member,
    hasNode: [...machines, ...strayNodes].some((each) => each.name === name),
    remaining: members.length - (member === undefined ? 0 : 1),
  };
}

/** Whether the operation has verified its result, so that a lost node no longer matters to it. */
function isPastNodes(context: Context): boolean {
  const isFinalizing = context.stage === 'Finalizing' || context.stage === 'Done';
  return isFinalizing && context.tracks.every((track) => track.record(context).verification === 'passed');
}

/** Why a control plane cannot be retired now. */
export function whyNotRetirable(context: Context, request: RetireRequest): string | undefined {
  const { operation, machines, machinesIncomplete, strayNodes = [], unlisted } = context.observation;
  const { name } = request;
  if (isPastNodes(context)) return 'the operation no longer needs the nodes; let it finish, then replace the node';
  if (machinesIncomplete !== undefined && strayNodes.length === 0) return machinesIncomplete;
  const role = [...machines, ...(context.setAside ?? []), ...strayNodes].find((each) => each.name === name)?.role;
  if (role === 'worker') return `it is a worker; ${CLAUSES.excludeWorker.cli}, or delete its Node`;
  const machine = machines.find((each) => each.name === name);
  const isUnlisted = unlisted?.known && unlisted.value.some((each) => each.name === name && each.answers);
  if (isUnlisted || (machine !== undefined && isAlive(machine))) return 'its Talos API still answers';
  if (machine?.node.known && machine.node.value?.ready) return 'its Node is still Ready';
  const [first] = pendingRetirements(operation);
  if (first !== undefined && first.name !== name) return `${first.name} is still being removed`;
  const planes = controlPlanes(context);
  const members = etcdMembers(context).length || planes.length;
  const [healthy, quorum] = [planes.filter(hasHealthyEtcd).length, Math.floor(members / 2) + 1];
  return healthy >= quorum
    ? undefined
    : `only ${healthy} of ${members} etcd members are healthy, and a quorum is ${quorum}; restore etcd from a backup if the others are lost`;
}

/** Whether the machine still answers. One in maintenance mode does not count, because it has been wiped. */
function isAlive({ talos }: MachineObservation): boolean {
  return talos.known || (talos.why !== 'unreachable' && talos.why !== 'maintenance');
}

/** Removes the control planes that the user has declared lost, one at a time. */
export function retire(context: Context): Decision | undefined {
  const { operation } = context.observation;
  const [request] = pendingRetirements(operation);
  if (request === undefined || isPastNodes(context)) return undefined;
  // A pause does not stop an abort, which may need the retirement.
  if (operation.spec.paused && operation.metadata.deletionTimestamp === undefined) return undefined;
  const { name } = request;
  const { member, remaining } = remainsOf(context, request);
  const isReplaced = isReplacedInPlace(context, request);
  const why = isReplaced ? undefined : whyNotRetirable(context, request);
  if (why !== undefined) return blockedBy({ reason: 'RetireRefused', message: `cannot retire ${name}: ${why}` });
  const { applied, retiredNodes = [] } = context.status;
  const memberID = request.memberID ?? member?.id;
  const retired = { name, memberID, remaining: remaining - Number(isReplaced), retiredAt: timestamp(context) };
  // Forget the applies to this node, because a replacement with the same name has received none of them.
  const after = {
    retiredNodes: [...retiredNodes, retired],
    applied: applied.filter(({ machine }) => machine !== name),
  };
  if (isReplaced) return act({ kind: 'update-status' }, 'RetiringNode', `${name} has already been replaced`, { after });
  const effect = { kind: 'retire-node', machine: name, memberId: member?.id } as const;
  return act(effect, 'RetiringNode', `remove ${name} from etcd and Kubernetes`, { after });
}

/**
 * Whether a new control plane with the same name has already replaced the lost one in etcd. Talos removes the old
 * member by itself when an empty control plane joins under its name.
 */
function isReplacedInPlace(context: Context, request: RetireRequest): boolean {
  const machine = controlPlanes(context).find(({ name }) => name === request.name);
  const own = machine && etcdOf(machine)?.memberId;
  const ids = etcdMembers(context).map(({ id }) => id);
  return request.memberID !== undefined && own !== undefined && ids.includes(own) && !ids.includes(request.memberID);
}

/**
 * Holds the operation until the replacement that the user has announced has a Node, so that its config stays current.
 * The gates then wait for it to become healthy, and the rollout treats it like any other control plane.
 */
export function awaitReplacement(context: Context): Decision | undefined {
  const { operation, machinesIncomplete } = context.observation;
  const { retiredNodes = [] } = context.status;
  const last = retiredNodes.at(-1);
  if (last === undefined || machinesIncomplete !== undefined || isPastNodes(context)) return undefined;
  const planes = controlPlanes(context);
  const vacancy = vacancyOf(operation, planes.length);
  const message = `${last.name} was retired; waiting for a control plane to replace it`;
  if (vacancy?.choice === 'replace') return blockedBy({ reason: 'AwaitingReplacement', message });
  if (vacancy !== undefined || last.replacedAt !== undefined || !planes.every(isKnown)) return undefined;
  const mark = { retiredNodes: retiredNodes.with(-1, { ...last, replacedAt: timestamp(context) }) };
  return updateStatus('RetiringNode', `a control plane has joined in place of ${last.name}`, mark);
}
