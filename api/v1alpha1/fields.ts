import { z } from 'zod';
import { OPERATION_STAGES } from './stages.ts';

/** A time in UTC, with milliseconds. */
export const Timestamp = z.iso.datetime({ precision: 3 });

/** A SHA-256 digest in lower-case hex. */
export const Fingerprint = z.string().regex(/^[0-9a-f]{64}$/);

/** A stage of any operation type. */
export const Stage = z.enum(OPERATION_STAGES);

/** What was true of a machine just before it was given a stage's configuration; the proof compares with it. */
export const Applied = z.strictObject({
  machine: z.string(),
  stage: Stage,
  /** Boot that the machine was in: another one later means that its etcd and kube-apiserver have started since. */
  bootID: z.string(),
  /** Container of kube-apiserver, absent on workers. */
  apiServerInstance: z.string().optional(),
  /** UID of its static pod. A new container in this pod is not the new kube-apiserver. */
  apiServerPod: z.string().optional(),
  /** When its kubelet had started, by the machine's clock; only where it restarts for what it was given. */
  kubeletStartedAt: Timestamp.optional(),
  /** Ichor requested a kubelet restart after this apply. */
  kubeletRestarted: z.boolean().optional(),
  /** It stood two stages behind: what its etcd read at the start of this boot is of neither stage. */
  leftBehind: z.boolean().optional(),
  /** The digest of the config before an apply that changed no CA. While the node still has it, the apply has not happened. */
  configDigest: z.string().optional(),
  /** The node had already rebooted with this stage's CAs. */
  rebooted: z.boolean().optional(),
  appliedAt: Timestamp,
});

/** A mutating call that was sent and whose outcome is not known yet. Written before the call, removed after a definite answer. */
export const InFlight = z.strictObject({
  machine: z.string(),
  call: z.enum(['apply', 'reboot']),
  bootID: z.string(),
  /** From here on the caller has given up; the machine may still act on it until it is seen alive after this. */
  deadline: Timestamp,
  /** The control plane or endpoint that forwarded the call. Such a call can take effect a minute later. */
  via: z.string().optional(),
});
