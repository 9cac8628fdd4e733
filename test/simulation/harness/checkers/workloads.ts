import { restartPolicyOf } from '../../../../api/v1alpha1/index.ts';
import { servingIssuer } from '../../../../internal/simulator/index.ts';
import { once } from '../../../../internal/simulator/kube/shared.ts';
import type { SimPod } from '../../../../internal/simulator/workloads.ts';
import { type Fingerprint, parseCertificates } from '../../../../pkg/pki/index.ts';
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
 * Checks invariant S6: at the end of a leak response, no pod has loaded the old Kubernetes CA from its `ca.crt`.
 * Throughout the response, every pod trusts the certificates of all API servers.
 */
export function oldCaDistrusted(): Checker {
  /** The `ca.crt` that each pod read at its start. */
  const loaded = new Map<string, string>();
  const applies = ({ scenario, latest: { spec } }: Moment): boolean =>
    spec.rotation?.compromised === true &&
    restartPolicyOf(spec) === 'Rolling' &&
    scenario.targets.includes('kubernetes');
  const trusts = (uid: string, ca: Fingerprint): boolean => printsIn(loaded.get(uid) ?? '').includes(ca);
  return {
    property: 'S6 no pod trusts a leaked CA',
    check(moment) {
      if (!applies(moment)) return undefined;
      const { workloads, rootCas } = moment.world.kubernetes;
      for (const { uid, namespace } of workloads.pods)
        if (!loaded.has(uid)) loaded.set(uid, rootCas.get(namespace) ?? '');
      const served = moment.world.planes().map(servingIssuer);
      const pod = awaitedPods(moment).find(({ uid }) => !served.every((ca) => trusts(uid, ca)));
      return pod && `${pod.name} does not trust the certificate of an API server`;
    },
    end(moment) {
      if (!applies(moment) || moment.operation?.status.stage !== 'Done') return undefined;
      const pod = awaitedPods(moment).find(({ uid }) => trusts(uid, pairOf(moment, 'kubernetes').old));
      return pod && `${pod.name} still trusts the old Kubernetes CA`;
    },
  };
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
  function noteOlderPods({ world }: Moment): void {
    const { rootCas, workloads } = world.kubernetes;
    for (const [namespace, pem] of rootCas) if (printsIn(pem).length > 1) bundled.add(namespace);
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

const printsIn = once((pem) => (pem === '' ? [] : parseCertificates(pem).map(({ fingerprint }) => fingerprint)));
