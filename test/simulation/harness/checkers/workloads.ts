import { servingIssuer } from '../../../../internal/simulator/index.ts';
import { once } from '../../../../internal/simulator/kube/shared.ts';
import type { SimPod } from '../../../../internal/simulator/workloads.ts';
import { type Fingerprint, parseCertificates } from '../../../../pkg/pki/index.ts';
import type { Checker, Moment } from '../run.ts';
import { pairOf } from './material.ts';
import { processEnds } from './process-ends.ts';
import { type Reverts, revertsOf } from './reverts.ts';

/** S13: a workload is restarted at most twice, once for the Kubernetes CA and once for its tokens. */
export function restartBudget(): Checker {
  return {
    property: 'S13 workload restarts',
    end(moment) {
      const { world, faults } = moment;
      // After a revert, pods may have started with the old CA or key again.
      if (world.planes().some(revertsOf(moment).wasReverted) || bringsOldPlane(moment.scenario)) return undefined;
      const restarts = world.lines.flatMap(({ what }) => /^(coredns|web|kube-proxy) restarted$/.exec(what)?.[1] ?? []);
      for (const [name, { length }] of Map.groupBy(restarts, (each) => each)) {
        // A request without an answer is repeated, and both may take effect.
        const unanswered = faults.fired.filter(({ at }) =>
          /^PATCH .*(deployments|daemonsets)/.test(faults.calls[at] ?? ''),
        ).length;
        // A DaemonSet's rollout never finishes with an excluded node, so a new process repeats the request.
        const repeated = (moment.operation ?? moment.scenario).spec?.excludeNodes ? processEnds(world).length : 0;
        if (length > 2 + unanswered + repeated) return `${name} was restarted ${length} times`;
      }
      return undefined;
    },
  };
}

/** Whether a control plane is replaced by one with the first config, which has the same effect as a revert. */
export function bringsOldPlane({ happenings = [] }: Moment['scenario']): boolean {
  return happenings.some((each) => each.what === 'replace' && each.with === 'born' && each.machine.startsWith('cp'));
}

/** The pods that Ichor answers for: those that are not ending, on nodes that are not excluded. */
export function awaitedPods({ world, operation }: Moment): SimPod[] {
  const { excludeNodes = [] } = operation?.spec ?? {};
  return world.kubernetes.workloads.pods.filter(({ leaving, node = '' }) => !leaving && !excludeNodes.includes(node));
}

/** S6: after a leak, every pod has started since its `ca.crt` last held the old CA. None lacked the CA that it needed. */
export function oldCaDistrusted(): Checker {
  /** The `ca.crt` that each pod read at its start. */
  const loaded = new Map<string, string>();
  const applies = ({ scenario, scenario: { spec, targets }, operation, world }: Moment, reverts: Reverts): boolean =>
    spec?.rotation?.compromised === true &&
    (operation?.spec ?? spec).restartWorkloads === 'Rolling' &&
    !bringsOldPlane(scenario) &&
    targets.includes('kubernetes') &&
    !world.planes().some(reverts.wasReverted);
  const trusts = (uid: string, ca: Fingerprint): boolean => printsIn(loaded.get(uid) ?? '').includes(ca);
  return {
    property: 'S6 no pod trusts a leaked CA',
    check(moment) {
      if (!applies(moment, revertsOf(moment))) return undefined;
      const { workloads, rootCas } = moment.world.kubernetes;
      for (const { uid, namespace } of workloads.pods)
        if (!loaded.has(uid)) loaded.set(uid, rootCas.get(namespace) ?? '');
      const served = moment.world.planes().map(servingIssuer);
      const pod = awaitedPods(moment).find(({ uid }) => !served.every((ca) => trusts(uid, ca)));
      return pod && `${pod.name} does not trust the certificate of an API server`;
    },
    end(moment) {
      if (!applies(moment, revertsOf(moment)) || moment.operation?.status.stage !== 'Done') return undefined;
      const pod = awaitedPods(moment).find(({ uid }) => trusts(uid, pairOf(moment, 'kubernetes').old));
      return pod && `${pod.name} still trusts the old Kubernetes CA`;
    },
  };
}

const printsIn = once((pem) => (pem === '' ? [] : parseCertificates(pem).map(({ fingerprint }) => fingerprint)));
