import { CA_TARGETS, TARGETS, type Target } from '../../../api/v1alpha1/index.ts';
import type { Observation } from '../../rotation/observation.ts';
import { STALE_VIEW, staleKubelets } from '../../rotation/repair/kubelets.ts';
import { AUTHENTICATION, oldPublishedCas } from '../../rotation/repair/leftovers.ts';
import { type Drift, repairOf, type Seen } from '../../rotation/repair/model.ts';

/** The CAs on each node that differ from the bundle, and the nodes whose certificate no known CA has signed. */
export function driftOf({ machines }: Pick<Observation, 'machines'>): Drift[] {
  return machines.flatMap(({ name, talos }): Drift[] => {
    if (!talos.known) return talos.why === 'untrusted' ? [{ machine: name, line: `${name}: ${talos.message}` }] : [];
    return CA_TARGETS.flatMap((target) => {
      const standing = talos.value.standing[target];
      return standing.stage === 'Foreign'
        ? [{ machine: name, target, line: `${name}, ${target}: ${standing.why}` }]
        : [];
    });
  });
}

/** One line for each old secret in Kubernetes or etcd and each stale kubelet, as after the restore of a snapshot. */
export function describeLeftovers(seen: Seen): Drift[] {
  const { oldTokenIds, revoked, withOldKeys = [], keyNames } = repairOf(seen);
  const tokens = oldTokenIds?.known ? oldTokenIds.value : [];
  const of = (name: string, target: Target, why: string): Drift => ({ target, line: `${name}, ${target}: ${why}` });
  const trusts = (ca: string): string =>
    `still trusts the ${revoked.get(ca) === 'abandoned' ? 'abandoned' : 'old'} CA ${ca.slice(0, 16)}`;
  const policy = of('kube-root-ca.crt', 'kubernetes', "an earlier rotation's admission policy keeps two CAs");
  const oldKey = 'has a retired key, which objects in etcd may need';
  const keys = keyNames?.differences ?? withOldKeys.map((machine) => [machine, oldKey] as const);
  return [
    ...tokens.map((id) => of(`kube-system/bootstrap-token-${id}`, 'bootstrap-token', 'an old token is still valid')),
    ...oldPublishedCas(seen).map(({ target, fingerprint }) => of(AUTHENTICATION, target, trusts(fingerprint))),
    ...(seen.observation.kubernetes.rootCaBundle?.known ? [policy] : []),
    ...[...keys].map(([machine, why]) => ({ machine, ...of(machine, 'etcd-encryption', why) })),
    ...staleKubelets(seen).map(({ name }) => ({ machine: name, line: `${name}, kubelet: ${STALE_VIEW}` })),
  ];
}

/** The drift section of the status. It never says "no drift" if a node could not be read. */
export function driftLines(
  drift: readonly string[],
  machines: readonly { readonly name: string; readonly isKnown: boolean }[],
): string[] {
  if (drift.length > 0) return ['drift:', ...drift.map((line) => `  ${line}`)];
  const unread = machines.filter(({ isKnown }) => !isKnown).map(({ name }) => name);
  if (unread.length > 0) return [`drift: unknown for ${unread.join(', ')}`];
  return machines.length > 0 ? ['no drift'] : ['drift: unknown'];
}

/** Filters `targets` to those that a repair would restore from the bundle if it skipped the `excluded` nodes. */
export function restoredByRepair(
  targets: readonly Target[],
  drift: readonly Drift[],
  excluded: readonly string[],
): Target[] {
  const due = drift.filter(({ machine }) => machine === undefined || !excluded.includes(machine));
  return TARGETS.filter((target) => targets.includes(target) && due.some((each) => each.target === target));
}
