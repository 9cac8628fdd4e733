import { someNames } from '../../rotation/names.ts';
import { rebootStoppedText } from '../../rotation/remedies/etcd-down.ts';
import { adviceAimedAt } from '../../rotation/remedies/talosctl.ts';
import type { Compared, Components } from '../status/facts.ts';

export const STALE_SERVICES =
  'If no API server answers since a control plane got another config, reboot it so that etcd loads its certificates.';

/** The command that removes an etcd member, aimed at a control plane that answers and is not among those `gone`. */
export function removeMember(compared: Compared, gone: readonly string[] = []): string {
  return `talosctl -n ${anyPlane(compared, gone)} etcd remove-member MEMBER_ID`;
}

function anyPlane({ controlPlanes, addresses }: Compared, gone: readonly string[] = []): string {
  return controlPlanes.flatMap((name) => (gone.includes(name) ? [] : (addresses?.get(name) ?? [])))[0] ?? 'ADDRESS';
}

/** What to do about a fault of etcd, or about a label that makes its members differ from the control planes. */
export function etcdAdvice(compared: Compared): string | undefined {
  const { etcd = [], wrongLabels = [], unreadPlanes = [], incomplete, addresses } = compared;
  if (etcd.length === 0) return wrongLabels[0]?.cure;
  const sick = etcd.flatMap(({ kind, node }) => (kind === 'member' && node ? [node] : []));
  if (sick.length === 0)
    return etcd.some(({ kind }) => kind === 'alarm')
      ? adviceAimedAt('EtcdAlarm', anyPlane(compared))
      : `Compare talosctl -n ${anyPlane(compared)} etcd members with the control planes. Let a new one finish joining. If a member's machine is gone for good, remove the member with ${removeMember(compared)}.`;
  const nodes = addressesOf(sick, addresses);
  const stopped = etcd.flatMap(({ node, isStopped }) =>
    isStopped && node ? [{ name: node, address: addressesOf([node], addresses) }] : [],
  );
  return [
    unreadPlanes.length > 0 &&
      `Make ${someNames(unreadPlanes)} reachable, because etcd needs a majority of its members.`,
    `Check etcd on ${someNames(sick)} with talosctl -n ${nodes} service etcd and talosctl -n ${nodes} logs etcd.`,
    incomplete !== undefined && stopped.length > 0 && rebootStoppedText(stopped),
    incomplete !== undefined && 'A member is also unhealthy while most control planes are down.',
    incomplete !== undefined && stopped.length === 0 && STALE_SERVICES,
  ]
    .filter(Boolean)
    .join(' ');
}

/** The same, but only if etcd has lost its quorum. */
export function quorumAdvice(compared: Compared): string | undefined {
  return compared.etcd?.some(({ kind }) => kind === 'quorum') ? etcdAdvice(compared) : undefined;
}

/** What to do about an API server that is not ready or does not answer, if there is one. */
export function apiServerAdvice({
  notReady,
  silentApiServers = [],
  hasReadyApiServer,
  addresses,
}: Compared): string | undefined {
  const server = notReady.find(({ isApiServer }) => isApiServer)?.name;
  if (server !== undefined) {
    const lastResort = hasReadyApiServer ? '' : ', or restore etcd from a backup';
    return `Read the log of kube-apiserver on ${server}. If it cannot decrypt objects, add their encryption key to its config${lastResort}.`;
  }
  if (silentApiServers.length === 0) return undefined;
  const names = silentApiServers.map(({ name }) => name);
  const nodes = addressesOf(names, addresses);
  return `Check kube-apiserver on ${someNames(names)}. Find its container with talosctl -n ${nodes} containers -k, and read its log with talosctl -n ${nodes} logs -k ID.`;
}

/** The value of `-n` for these nodes. */
export function addressesOf(nodes: readonly string[], addresses: Components['addresses']): string {
  return nodes.map((name) => addresses?.get(name) ?? name).join(',');
}
