import { z } from 'zod';
import { OPERATION_STAGES } from './stages.ts';

/** A time in UTC, with milliseconds. */
export const Timestamp = z.iso.datetime({ precision: 3 });

/** A SHA-256 digest in lower-case hex. */
export const Fingerprint = z.string().regex(/^[0-9a-f]{64}$/);

/** A stage of any operation type. */
export const Stage = z.enum(OPERATION_STAGES);

/** A node's state just before a stage's config was applied. Verification compares the later state with it. */
export const Applied = z.strictObject({
  machine: z.string(),
  stage: Stage,
  /** The node's boot ID. If it changes later, etcd and kube-apiserver have restarted since the apply. */
  bootID: z.string(),
  /** Container of kube-apiserver, absent on workers. */
  apiServerInstance: z.string().optional(),
  /** UID of the kube-apiserver static pod. A new container in this same pod is not the new kube-apiserver. */
  apiServerPod: z.string().optional(),
  /** When the kubelet had started, by the node's clock. Set only if the applied config restarts the kubelet. */
  kubeletStartedAt: Timestamp.optional(),
  /** Ichor requested a kubelet restart after this apply. */
  kubeletRestarted: z.boolean().optional(),
  /** The node came back with secrets that the cluster had left. Its etcd keeps such CAs until the node reboots. */
  leftBehind: z.boolean().optional(),
  /**
   * The digest of the node's previous config, for an apply that changes no CA. While the node's config still has this
   * digest, the apply has not happened.
   */
  configDigest: z.string().optional(),
  /** The node had already rebooted with this stage's CAs. */
  rebooted: z.boolean().optional(),
  /** Talos restarted etcd and kube-apiserver with this stage's CAs, so the node is not rebooted for them. */
  spared: z.boolean().optional(),
  appliedAt: Timestamp,
});

/** A mutating call that was sent and whose outcome is not known yet. Written before the call, removed after a definite answer. */
export const InFlight = z.strictObject({
  machine: z.string(),
  call: z.enum(['apply', 'reboot']),
  bootID: z.string(),
  /**
   * The time at which the caller gives up. The node may still act on the call until it is seen alive after this time.
   */
  deadline: Timestamp,
  /** The control plane or endpoint that forwarded the call. Such a call can take effect a minute later. */
  via: z.string().optional(),
});
