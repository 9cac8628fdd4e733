import { restartPolicyOf } from '../../../../api/v1alpha1/index.ts';
import { servingIssuer } from '../../../../internal/simulator/index.ts';
import type { SimPod } from '../../../../internal/simulator/workloads.ts';
import type { Fingerprint } from '../../../../pkg/pki/index.ts';
import { printsIn } from '../../ports/prints-in.ts';
import { THIRD_CA } from '../../ports/third-ca.ts';
import type { Checker, Moment } from '../run.ts';
import { pairOf } from './material.ts';

/** Checks invariant S13: a workload is restarted at most twice, once for the Kubernetes CA and once for its tokens. */
export function restartBudget(): Checker {
  return {
    property: 'S13 workload restarts',
    end({ world, faults }) {
      const restarts = world.lines.flatMap(({ what }) => /^(coredns|web|kube-proxy) restarted$/.exec(what)?.[1] ?? []);
      for (const [name, { length }] of Map.groupBy(restarts, (each) => each)) {
        // Allow one more restart for each restart request that had a fault: Ichor repeats it, and both may take effect.
        const unanswered = faults.fired.filter(({ at }) =>
          /^PATCH .*(deployments|daemonsets)/.test(faults.calls[at] ?? ''),
        ).length;
        if (length > 2 + unanswered) return `${name} was restarted ${length} times`;
      }
      return undefined;
    },
  };
}

/** The pods that are not terminating. */
export function awaitedPods({ world }: Moment): SimPod[] {
  return world.kubernetes.workloads.pods.filter(({ leaving }) => !leaving);
}

/**
 * Checks invariant S6: at the end of a leak response, no running pod has loaded the old Kubernetes CA from its `ca.crt`,
 * unless Ichor names its workload. Under the default options, Ichor has none to name, and every pod trusts the
 * certificates of all API servers throughout.
 */
export function oldCaDistrusted(): Checker {
  /** The `ca.crt` that each pod read at its last start. */
  const loaded = new Map<string, string>();
  const startOf = ({ uid, restart }: SimPod): string => `${uid}/${restart?.count ?? 0}`;
  const applies = ({ scenario, latest: { spec } }: Moment): boolean =>
    spec.rotation?.compromised === true && scenario.targets.includes('kubernetes');
  const restartsAll = ({ latest: { spec } }: Moment): boolean => restartPolicyOf(spec) === 'Rolling';
  const trusts = (pod: SimPod, ca: Fingerprint): boolean => printsIn(loaded.get(startOf(pod)) ?? '').includes(ca);
  return {
    property: 'S6 no pod trusts a leaked CA',
    check(moment) {
      if (!applies(moment)) return undefined;
      const { workloads, rootCas } = moment.world.kubernetes;
      for (const pod of workloads.pods)
        if (!loaded.has(startOf(pod))) loaded.set(startOf(pod), pod.ca ?? rootCas.get(pod.namespace) ?? '');
      if (!restartsAll(moment) || moment.latest.spec.rootCaBundle === 'Skip') return undefined;
      const served = moment.world.planes().map(servingIssuer);
      const pod = awaitedPods(moment).find((each) => !served.every((ca) => trusts(each, ca)));
      return pod && `${pod.name} does not trust the certificate of an API server`;
    },
    end(moment) {
      if (!applies(moment) || moment.operation?.status.stage !== 'Done') return undefined;
      const named = restartsAll(moment) ? [] : (moment.operation.status.caRotation.staleWorkloads?.owners ?? []);
      // Only the system's pods are API clients.
      const pod = awaitedPods(moment)
        .filter(({ namespace }) => restartsAll(moment) || namespace === 'kube-system')
        .filter(({ namespace, owner, app }) => !named.includes(`${namespace}/${owner}/${app}`))
        .find((each) => trusts(each, pairOf(moment, 'kubernetes').old));
      return pod && `${pod.name} still trusts the old Kubernetes CA`;
    },
  };
}

/** Checks that a CA of the owner's stays in every `kube-root-ca.crt` while each control plane publishes it. */
export function thirdCaKept(): Checker {
  const check = ({ scenario, world }: Moment): string | undefined => {
    if (!scenario.thirdCa || scenario.talosVersion !== '1.15.0') return undefined;
    const { fingerprint } = THIRD_CA;
    const [namespace] = [...world.kubernetes.rootCas].find(([, pem]) => !printsIn(pem).includes(fingerprint)) ?? [];
    return namespace && `the pods of ${namespace} no longer get the owner's CA`;
  };
  return { property: "S1 pods keep the owner's CA", check, end: check };
}

/** The longest time between a kubelet's syncs of a pod's volumes. A scenario's shorter settle time replaces it. */
const KUBELET_SYNC_MS = 90_000;
const SYNC_MARGIN_MS = 5_000;

/**
 * Checks invariant S1: after the root CA bundle is published, kubelets get time to deliver it to pods before any API
 * server serves a certificate from the new CA. A pod that started with the bundle needs no delivery.
 */
export function podsTrustServers(): Checker {
  let publishedAt: number | undefined;
  const bundled = new Set<string>();
  /** The pods that ran before their namespace got the bundle. */
  const older = new Set<string>();
  function noteOlderPods(moment: Moment): void {
    const { rootCas, workloads } = moment.world.kubernetes;
    const pair = pairOf(moment, 'kubernetes');
    for (const [namespace, pem] of rootCas) if (printsIn(pem).includes(pair.new)) bundled.add(namespace);
    for (const { uid, namespace } of workloads.pods) if (!bundled.has(namespace)) older.add(uid);
  }
  return {
    property: 'S1 running pods trust the API servers',
    check(moment) {
      const { world, scenario, latest } = moment;
      // With Skip, the user has asked Ichor not to wait for pods.
      if (latest.spec.rootCaBundle === 'Skip') return undefined;
      const now = world.clock.monotonic();
      noteOlderPods(moment);
      if (bundled.has('kube-system')) publishedAt ??= now;
      const syncMs = Math.min(KUBELET_SYNC_MS, scenario.settings?.aggregatorSettleMs ?? KUBELET_SYNC_MS);
      if (publishedAt === undefined || now - publishedAt >= syncMs - SYNC_MARGIN_MS) return undefined;
      if (!awaitedPods(moment).some(({ uid }) => older.has(uid))) return undefined;
      const early = world.planes().find((plane) => servingIssuer(plane) === pairOf(moment, 'kubernetes').new);
      return (
        early && `${early.name} serves the new CA ${Math.round((now - publishedAt) / 1_000)} s after it was published`
      );
    },
  };
}
