import type { KeyRotationStatus } from '../../../api/v1alpha1/index.ts';
import { type Blocker, blockedBy, type Decision } from '../decision.ts';
import { type KeyContext, type KeyNode, perform } from './context.ts';

type Member = NonNullable<KeyRotationStatus['members']>[number];

/** A control plane's identity and versions. What could not be read is empty. */
export function memberOf({ name, talos, keys }: KeyNode): Member {
  const { etcd, version } = talos.value;
  const { server } = keys.value;
  return {
    name,
    memberID: etcd?.known ? etcd.value.memberId : '',
    talos: version,
    kubernetes: server.known ? server.value.version : '',
  };
}

/** Whether a Talos or Kubernetes version is older than 1.`minor`. */
export function isOlder(version: string, minor: number): boolean {
  return Number(/^v?1\.(\d+)/.exec(version)?.[1]) < minor;
}

/** The control planes are those that the rotation started with, and no upgrade is half done. */
export function membershipFixed({ status, spec, nodes }: KeyContext): Blocker | undefined {
  const expected = (status.members ?? []).filter(({ name }) => !spec.retiredNodes?.includes(name));
  const found = nodes.map(memberOf);
  const gone = expected.find(({ name }) => !found.some((each) => each.name === name));
  const message =
    gone === undefined
      ? found.map((member) => changeOf(member, expected, found)).find((change) => change !== undefined)
      : `${gone.name} is no longer a control plane`;
  return message === undefined ? undefined : { reason: 'MembershipChanged', message };
}

function changeOf(member: Member, expected: readonly Member[], found: readonly Member[]): string | undefined {
  const before = expected.find(({ name }) => name === member.name);
  if (before === undefined) return `${member.name} joined the control plane during the rotation`;
  if (member.memberID !== '' && member.memberID !== before.memberID) {
    return `${member.name} was replaced: it is etcd member ${member.memberID}, and was ${before.memberID}`;
  }
  for (const [part, versionOf] of Object.entries(VERSIONS)) {
    const [was, is] = [versionOf(before), versionOf(member)];
    const isPartial = !['', was].includes(is) && found.some((other) => !['', is].includes(versionOf(other)));
    if (isPartial) return `an upgrade is in progress: ${member.name} went from ${part} ${was} to ${is}`;
  }
  return undefined;
}

const VERSIONS: Readonly<Record<string, (member: Member) => string>> = {
  Talos: ({ talos }) => talos,
  Kubernetes: ({ kubernetes }) => kubernetes,
};

function etcdMemberIds({ nodes }: KeyContext): Set<string> {
  return new Set(
    nodes.flatMap(({ talos: { value } }) => (value.etcd?.known ? value.etcd.value.members.map(({ id }) => id) : [])),
  );
}

function isPresent(context: KeyContext, { name, memberID }: Member): boolean {
  return etcdMemberIds(context).has(memberID) || context.observation.machines.some((machine) => machine.name === name);
}

/** The retired control planes that are still in etcd or Kubernetes. */
function leaving(context: KeyContext): Member[] {
  const { status, spec } = context;
  return (status.members ?? []).filter(
    (member) => spec.retiredNodes?.includes(member.name) && isPresent(context, member),
  );
}

/** Why a control plane cannot be retired now. */
export function whyNotRetirable(context: KeyContext, name: string): string | undefined {
  const { observation, status, nodes } = context;
  if (status.members === undefined) return 'the rotation has not changed any node yet; replace the node first';
  if (status.verifiedAt !== undefined)
    return 'the rotation no longer needs the nodes; let it finish, then replace the node';
  if (!status.members.some((member) => member.name === name)) {
    return `it is not one of this rotation's control planes (${status.members.map((member) => member.name).join(', ')})`;
  }
  if (observation.machinesIncomplete !== undefined) return observation.machinesIncomplete;
  const machine = observation.machines.find((each) => each.name === name);
  if (machine !== undefined && (machine.talos.known || machine.talos.why !== 'unreachable'))
    return 'its Talos API still answers';
  if (machine?.node.known && machine.node.value?.ready) return 'its Node is still Ready';
  const [first] = leaving(context);
  if (first !== undefined && first.name !== name) return `${first.name} is still being removed`;
  const members = etcdMemberIds(context).size || status.members.length;
  const quorum = Math.floor(members / 2) + 1;
  const ready = nodes.filter(
    ({ talos, apiServer }) => talos.value.etcdService?.healthy && apiServer?.known && apiServer.value.ready,
  );
  return ready.length >= quorum
    ? undefined
    : `only ${ready.length} of ${members} etcd members are ready, and a quorum is ${quorum}; restore etcd from a backup if the others are lost`;
}

/** Removes the control planes that the operator has declared lost, one at a time. */
export function retire(context: KeyContext): Decision | undefined {
  const [member] = leaving(context);
  if (member === undefined || context.status.verifiedAt !== undefined) return undefined;
  const why = whyNotRetirable(context, member.name);
  if (why !== undefined) return blockedBy({ reason: 'RetireRefused', message: `cannot retire ${member.name}: ${why}` });
  return perform({ kind: 'retire-node', machine: member.name, memberId: member.memberID }, 'RetiringNode');
}
