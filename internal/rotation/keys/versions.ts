import type { KeyRotationStatus } from '../../../api/v1alpha1/index.ts';
import { talosHas } from '../../../pkg/machineconfig/index.ts';
import type { Blocker } from '../decision.ts';
import type { KeyContext, KeyNode } from './context.ts';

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

/** No upgrade is half done, and no control plane that has joined is too old for the rotation. */
export function versionsKept(context: KeyContext): Blocker | undefined {
  const started = context.status.members ?? [];
  const found = context.nodes.map(memberOf);
  const message = found.map((member) => changeOf(member, started, found)).find((change) => change !== undefined);
  return message === undefined ? undefined : { reason: 'MembershipChanged', message };
}

function hasOverlap({ talos }: Member): boolean {
  return talosHas(talos, 'kubernetesDocuments');
}

function changeOf(member: Member, started: readonly Member[], found: readonly Member[]): string | undefined {
  const before = started.find(({ name, memberID }) => name === member.name && memberID === member.memberID);
  if (before === undefined) {
    return started.every(hasOverlap) && (!hasOverlap(member) || isOlder(member.kubernetes, 34))
      ? `${member.name} runs Talos ${member.talos} and Kubernetes ${member.kubernetes || 'of an unknown version'}; this rotation needs 1.14 and 1.34 or later`
      : undefined;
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
