import { z } from 'zod';
import { CLAUSES } from './clauses.ts';
import { Timestamp } from './fields.ts';

/** How many workloads the status names. `total` counts all of them. */
export const MAX_NAMED_WORKLOADS = 200;

/**
 * With the value `true` on a workload or its pods, Ichor never restarts it. The value `for-` and the start of a
 * rotation's fingerprint counts only for that rotation.
 */
export const SKIP_RESTART_ANNOTATION = 'ichor.maesh.dev/skip-restart';

/**
 * Which workloads are restarted for a new Kubernetes CA or service-account key: `System` (kube-proxy, CNI, DNS and CSR
 * approvers), `Needed` (those that may use the API), `Rolling` (all), `Never`, or `Wait` for their owners.
 */
export const RestartPolicy = z.enum(['Never', 'Rolling', 'System', 'Wait', 'Needed']);
export type RestartPolicy = z.infer<typeof RestartPolicy>;

/** The part of a spec that decides its restart policy. */
export interface RestartChoice {
  readonly restartWorkloads?: RestartPolicy | undefined;
  readonly rotation?: { readonly compromised?: boolean | undefined } | undefined;
}

/** The policy that applies. A leak response waits for no owner, so it also restarts what `Needed` would leave to one. */
export function restartPolicyOf({ restartWorkloads: chosen, rotation }: RestartChoice): RestartPolicy {
  return rotation?.compromised && (chosen ?? 'System') === 'System' ? 'Rolling' : (chosen ?? 'Needed');
}

/** Workloads that Ichor does not restart or wait for, each as `namespace/Kind/name` or `namespace/name`. */
export const SkipWorkloads = z.array(z.string().min(1).max(400)).max(500);

/** Progress of the root CA bundle: the old and the new Kubernetes CA in every `kube-root-ca.crt`. */
export const RootCaBundleStatus = z.strictObject({
  /** `Publishing` and `Removing` are written before the change, `Published` and `Removed` after it. */
  state: z.enum(['Publishing', 'Published', 'Removing', 'Removed']),
  /** When Ichor last sent a change to the root CA bundle. In the state `Published`, when that change took effect. */
  changedAt: Timestamp,
  /** When the last write with an unknown outcome began. That write may still take effect after it has been retried. */
  interruptedAt: Timestamp.optional(),
  /** When Ichor began to wait for kubelets to update ca.crt in pods. Namespaces created later don't extend the wait. */
  projectingSince: Timestamp.optional(),
});

/** After a leak, how far the old Kubernetes CA has been taken out of `kube-root-ca.crt`. */
export const RootCaWithdrawal = z.strictObject({
  /** From this time, the root CA bundle has no old CA. */
  startedAt: Timestamp.optional(),
  /** When a reading showed the old CA in no namespace. Only a pod that started later can be free of it. */
  goneAt: Timestamp.optional(),
  /** The resourceVersion of the ConfigMap in kube-system at that reading. */
  version: z.string().optional(),
  /** Set after Dropping, when the old CA cannot return: the time from which the last namespace has been without it. */
  finalAt: Timestamp.optional(),
  /** Whether pods may have got the old CA since their last restart, and Finalizing has yet to restart them. */
  isRestartDue: z.boolean().optional(),
});

/** How many of a workload's pods with data the status keeps. */
export const MAX_DATA_PODS = 5;

/** A pod that holds data in an emptyDir, with what its owner needs to restart it in place. */
export const DataPod = z.strictObject({
  name: z.string(),
  volumes: z.array(z.string()),
  /** Its node, as talosctl takes it. */
  address: z.string(),
  /** As `NAME:ID`. Absent if Talos cannot restart them. */
  containers: z.array(z.string()).optional(),
});
export type DataPod = z.infer<typeof DataPod>;

/** Workloads with pods that may have started without the new Kubernetes CA. */
export const StaleWorkloadsStatus = z.strictObject({
  total: z.int().nonnegative(),
  /** Each as `namespace/Kind/name`, networking and DNS first. */
  owners: z.array(z.string()).max(MAX_NAMED_WORKLOADS),
  /** For those that need more than the usual restart: why Ichor left each, and the name of the way to restart it. */
  details: z
    .array(
      z.strictObject({
        owner: z.string(),
        reason: z.string(),
        procedure: z.string().optional(),
        dataPods: z.array(DataPod).optional(),
      }),
    )
    .max(MAX_NAMED_WORKLOADS)
    .optional(),
  /** Those that the switch to the new CA waits for. */
  awaited: z.array(z.string()).max(MAX_NAMED_WORKLOADS).optional(),
  /** Those that got the skip annotation during that wait. */
  released: z.array(z.string()).max(MAX_NAMED_WORKLOADS).optional(),
});

/** What the status keeps about restarts, so that a new process judges the pods as the last one did. */
export const RESTART_STATUS_FIELDS = {
  /** The workload whose last ready pod Ichor stopped most recently. */
  stoppedWorkload: z.strictObject({ owner: z.string(), at: Timestamp }).optional(),
  /** When the stale pods were listed, and when the newest of them was created by the cluster's clock. */
  stalePodCutoff: z.strictObject({ listedAt: Timestamp, createdAt: Timestamp }).optional(),
};

/** Reasons that concern pods and kubelets, with their advice. */
export const WORKLOAD_REASONS = {
  PublishingRootCABundle: `Ichor writes both Kubernetes CAs to kube-root-ca.crt in every namespace, and after a leak takes the old one out again. If a webhook or another controller rejects or reverts the change, exempt that ConfigMap, or ${CLAUSES.skipRootCaBundle.cli} skip.`,
  ProjectingRootCABundle:
    'Kubelets are updating ca.crt in running pods, whose clients may take five more minutes to reread it. No action is needed.',
  RemovingRootCABundle:
    'Ichor restores kube-root-ca.crt and deletes the admission policy ichor-root-ca-bundle. This needs a working Kubernetes API.',
  AwaitingWorkloadRestarts: `The new Kubernetes CA waits for restarts that only you can make. Take the steps that ichor cluster status lists. To continue without one, add the skip annotation that it prints, or ${CLAUSES.skipWorkload.cli}.`,
  RebootErasesData:
    'The rotation reboots a node with a pod that holds data in an emptyDir, or that nothing recreates. Move the data to a persistent volume, or the pod to a node that does not reboot. To give it up, annotate the pod with cluster-autoscaler.kubernetes.io/safe-to-evict=true.',
  WorkloadsListed: 'Ichor recorded which workloads still need a restart. ichor cluster status lists them.',
  KubeletCertificatePending:
    'A kubelet with serverTLSBootstrap has no serving certificate from the new CA. Check that the CSR approver is running, or review its newest request (kubectl get csr) and run kubectl certificate approve.',
  RestartingKubelet:
    'Ichor restarts a kubelet so that it starts the new kube-apiserver sooner. Workloads keep running.',
  VirtualIpLost:
    'A control plane gave up the Talos virtual IP, and none has taken it. On Hetzner Cloud or Equinix Metal, put a valid API token in the config of every control plane. Otherwise read their logs with talosctl -n NODE logs controller-runtime. Ichor continues when the address has a holder, or is no longer in any config.',
} as const satisfies Record<string, string>;
