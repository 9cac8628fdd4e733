import { type Context, controlPlanes, firstAnswer, isKnown } from '../context.ts';
import type { Blocker } from '../decision.ts';
import { blamingLabel } from '../membership/role-labels.ts';
import type { EtcdReading, MachineObservation } from '../observation.ts';

/**
 * On every control plane, etcd is healthy, sees a leader, has no alarm and lists one voter per control plane. Each
 * node's own health comes first, so that the message names the unhealthy one. Members are compared by ID.
 */
export function etcdIsWhole(context: Context): Blocker | undefined {
  return blamingLabel(context.observation, firstFault(context));
}

function firstFault(context: Context): Blocker | undefined {
  const members: Member[] = [];
  const asked = controlPlanes(context).filter((machine) => !context.cutOff?.has(machine.name));
  const left = controlPlanes(context).length - asked.length;
  for (const machine of asked) {
    const member = memberOn(machine);
    if ('reason' in member) return member;
    members.push(member);
  }
  const ids = members.map((member) => member.etcd.memberId);
  return firstAnswer(members, (member) => listsTheOthers(member, ids, left));
}

/** What the gate has against the etcd member of one control plane, apart from its list of members. */
export function memberFault(machine: MachineObservation): Blocker | undefined {
  const member = memberOn(machine);
  return 'reason' in member ? member : undefined;
}

interface Member {
  readonly where: string;
  readonly etcd: EtcdReading;
}

function memberOn(machine: MachineObservation): Member | Blocker {
  const where = `etcd on ${machine.name}`;
  const unwell = (how: string): Blocker => ({ ...notWhole(`${where} ${how}`), machines: [machine.name] });
  if (!isKnown(machine)) return unwell('has an unknown status: the node cannot be read');
  const { etcdService, etcd, etcdRestart } = machine.talos.value;
  if (etcdRestart?.isDue) return unwell('may be about to restart: Talos has not loaded the etcd CAs of its config yet');
  if (etcdService?.running !== true) return unwell('is not running; expected Running and healthy');
  if (!etcdService.healthy) return unwell('is running but not healthy; expected healthy');
  if (etcd === undefined || !etcd.known) return unwell(`has an unknown status: ${etcd?.message ?? 'not asked'}`);
  const { leaderId, alarms } = etcd.value;
  if (alarms.length > 0)
    return {
      reason: 'EtcdAlarm',
      message: `${where} reports ${alarms.join(', ')}; expected no alarm`,
      subject: { node: machine.name },
    };
  if (leaderId === undefined) return unwell('sees no leader');
  return { where, etcd: etcd.value };
}

function listsTheOthers({ where, etcd }: Member, ids: readonly string[], left: number): Blocker | undefined {
  const { memberId } = etcd;
  const strangers = etcd.members.filter((member) => !ids.includes(member.id));
  // Ignore members that may belong to the control planes that this gate skips, whether voters or learners.
  const members = strangers.length <= left ? etcd.members.filter((each) => ids.includes(each.id)) : etcd.members;
  const learner = members.find((member) => member.learner);
  if (learner !== undefined)
    return notWhole(`${where} lists ${learner.name || learner.id} as a learner; expected voters only`);
  if (members.length !== ids.length) {
    const names = etcd.members.map((member) => member.name || member.id).join(', ');
    return notWhole(
      `${where} lists ${etcd.members.length} members (${names}) for ${ids.length + left} control planes; expected one each`,
    );
  }
  if (!members.some((member) => member.id === memberId)) return notWhole(`${where} does not list itself (${memberId})`);
  const stranger = members.find((member) => !ids.includes(member.id));
  const name = stranger?.name || 'a member';
  return stranger && notWhole(`${where} lists ${name} (${stranger.id}), which is on no control plane`);
}

function notWhole(message: string): Blocker {
  return { reason: 'EtcdNotWhole', message };
}
