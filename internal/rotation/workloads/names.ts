import { splitOwner } from '../../../pkg/kube/workloads/owner-name.ts';

/** The other names that kubectl takes for a kind, besides its plural. */
const SHORT_KINDS: ReadonlyMap<string, string> = new Map([
  ['deploy', 'deployment'],
  ['sts', 'statefulset'],
  ['ds', 'daemonset'],
  ['rs', 'replicaset'],
  ['po', 'pod'],
]);

/** A workload as people read it: `db/Cluster/pg` for the stored `db/Other/Cluster/pg`. */
export function shownName(owner: string): string {
  const { namespace, kind, name, isCustom } = splitOwner(owner);
  return isCustom ? `${namespace}/${kind}/${name}` : owner;
}

/**
 * Lists workloads by namespace, such as `db/pg, kube-system/{coredns, kube-proxy}`, and counts those after the first
 * `limit`. A workload has its kind only if another in the list has the same name.
 */
export function workloadNames(owners: readonly string[], limit = 20): string {
  const all = [...new Set(owners)].map(splitOwner);
  const namesakes = Map.groupBy(all, ({ namespace, name }) => `${namespace}/${name}`);
  const groups = [...Map.groupBy(all.slice(0, limit), ({ namespace }) => namespace)].map(([namespace, group]) => {
    const names = group.map(({ kind, name }) =>
      namesakes.get(`${namespace}/${name}`)?.length === 1 ? name : `${kind}/${name}`,
    );
    return `${namespace}/${names.length === 1 ? names.join() : `{${names.join(', ')}}`}`;
  });
  return `${groups.join(', ')}${all.length > limit ? ` and ${all.length - limit} more` : ''}`;
}

/** Whether an entry of `skipWorkloads` names this workload. The kind may be left out, or be spelt as for kubectl. */
export function namesWorkload(entry: string, owner: string): boolean {
  const { namespace, kind, name } = splitOwner(shownName(owner).toLowerCase());
  const [, givenNamespace, given = kind, givenName] =
    /^([^/]+)\/(?:(?:other\/)?([^/.]+)[^/]*\/)?([^/]+)$/.exec(entry.toLowerCase()) ?? [];
  const isKind = [kind, `${kind}s`, `${kind}es`].includes(SHORT_KINDS.get(given) ?? given);
  return givenNamespace === namespace && givenName === name && isKind;
}

/** Whether any entry of `skipWorkloads` names this workload. */
export function isSkippedBy(skipWorkloads: readonly string[] | undefined, owner: string): boolean {
  return skipWorkloads?.some((entry) => namesWorkload(entry, owner)) === true;
}
