import { type Assessment, CA_TARGETS, FINDING_KINDS, type Finding } from '../../../api/v1alpha1/index.ts';
import type { TalosClusterStatus } from '../../../api/v1alpha1/resources/index.ts';
import { caOf, type SecretsBundle } from '../../../pkg/bundle/index.ts';
import type { EncryptionLayout } from '../../../pkg/machineconfig/index.ts';
import type { Exposure } from '../../engine/leaks/exposure.ts';
import { WARNING_DAYS } from '../../operations/status/materials.ts';
import type { Observation } from '../../rotation/observation.ts';
import { unverifiedText } from '../../rotation/outcomes/unverified.ts';
import { shownName } from '../../rotation/workloads/names.ts';
import type { ObjectName } from '../../store/kubernetes/index.ts';
import { type Verdict, verdict } from '../conditions.ts';
import { machineReadiness, type NodeFindings } from '../machine/readiness.ts';

type Certificates = TalosClusterStatus['certificates'];

/** The nodes of a cluster, and why the list may be incomplete. */
export interface Nodes extends Pick<Observation, 'machines' | 'machinesIncomplete'>, NodeFindings {
  readonly assessment?: Assessment;
  readonly exposure?: Exposure;
  /** The encryption config of each control plane, `undefined` where it could not be read. */
  readonly layouts?: readonly (EncryptionLayout | undefined)[];
  /** The warning about endpoints whose nodes have left. */
  readonly endpointWarning?: string | undefined;
}

export function certificatesOf(bundle: SecretsBundle): Certificates {
  return CA_TARGETS.map((name) => {
    const { fingerprint, notBefore, notAfter } = caOf(bundle, name).certificate;
    return {
      name,
      fingerprint,
      notBefore: new Date(notBefore).toISOString(),
      notAfter: new Date(notAfter).toISOString(),
    };
  });
}

export function expiryVerdict(certificates: Certificates, now: number): Verdict {
  if (certificates.length === 0) return verdict('Unknown', 'BundleUnavailable', 'the bundle has not been read');
  const endingBy = (time: number): string =>
    certificates
      .filter(({ notAfter }) => Date.parse(notAfter) <= time)
      .map(({ name, notAfter }) => `${name} (${notAfter})`)
      .join(', ');
  const expired = endingBy(now);
  if (expired) return verdict('True', 'Expired', `expired CAs: ${expired}`);
  const soon = endingBy(now + WARNING_DAYS * 86_400_000);
  if (soon) return verdict('True', 'ExpiresSoon', `CAs that expire within ${WARNING_DAYS} days: ${soon}`);
  return verdict('False', 'Valid', `no CA expires within ${WARNING_DAYS} days`);
}

/** The BundleBackupStale condition. `missing` names the files that no backup holds. */
export function backupVerdict(cluster: ObjectName, missing: readonly string[] | undefined): Verdict {
  if (missing === undefined) return verdict('Unknown', 'BundleUnavailable', 'the bundle has not been read');
  if (missing.length === 0)
    return verdict('False', 'BackupCurrent', 'the bundle is the one that was registered or last exported');
  return verdict('True', 'BundleChanged', `the bundle has changed. Run: ${exportCommand(cluster)}`);
}

export function exportCommand({ namespace, name }: ObjectName): string {
  return `ichor cluster bundle-export ${name} -n ${namespace}`;
}

/** The cluster's findings and next step. If its bundle or nodes cannot be read at all, that is the only finding. */
export function assessmentOf({ assessment, machinesIncomplete = 'the nodes have not been read' }: Nodes): Assessment {
  const next = { action: 'fix', description: 'Fix the cause that the Ready condition gives.' } as const;
  return assessment ?? { findings: [{ kind: 'Unreadable', message: machinesIncomplete }], next };
}

function messagesOf(nodes: Nodes, ...kinds: Finding['kind'][]): string[] {
  return assessmentOf(nodes).findings.flatMap(({ kind, message }) => (kinds.includes(kind) ? [message] : []));
}

/**
 * The Ready condition. A finding does not make it false while the nodes are ready, because policies wait for Ready
 * before they replace a leaked secret. For their sake, an unhealthy etcd member or API server has its own reason.
 */
export function readyVerdict(nodes: Nodes, notReady: readonly string[]): Verdict {
  if (nodes.machinesIncomplete !== undefined) return verdict('False', 'Unreachable', nodes.machinesIncomplete);
  const planes = nodes.machines.filter((each) => machineReadiness(each, nodes).reason === 'ControlPlaneUnhealthy');
  if (planes.length > 0 && planes.length === notReady.length)
    return verdict('False', 'ControlPlaneUnhealthy', `etcd or the API server is unhealthy on: ${firstFew(notReady)}`);
  if (notReady.length > 0) return verdict('False', 'MachinesNotReady', unreadyText(nodes, notReady));
  const findings = messagesOf(nodes, ...FINDING_KINDS);
  if (findings.length > 0)
    return verdict('True', 'NeedsAttention', `all nodes are ready; found: ${firstFew(findings)}`);
  return verdict('True', 'Healthy', 'all nodes are ready');
}

/** The words for a node that works, but that is not Ready for Ichor until it is repaired. */
const REPAIRABLE: Partial<Record<Verdict['reason'], string>> = {
  ConfigurationDrift: 'drift from the secrets bundle on',
  RebootRequired: 'a reboot is required on',
};

function unreadyText(nodes: Nodes, notReady: readonly string[]): string {
  const reasons = new Map(nodes.machines.map((each) => [each.name, machineReadiness(each, nodes).reason]));
  const byCause = Map.groupBy(notReady, (name) => REPAIRABLE[reasons.get(name) ?? 'Unreachable'] ?? 'not ready');
  return [...byCause].map(([cause, names]) => `${cause}: ${firstFew(names)}`).join('; ');
}

/**
 * The Healthy condition, which is True only for a ready cluster with no finding and no pending or unverified outcome.
 * Unreadable nodes are ignored during an operation, because it restarts nodes, and blocks if one stays down.
 */
export function healthyVerdict(nodes: Nodes, ready: Verdict): Verdict {
  if (ready.status === 'False') return ready;
  const findings = messagesOf(
    nodes,
    ...FINDING_KINDS.filter((kind) => ready.status === 'True' || kind !== 'Unreadable'),
  );
  if (findings.length > 0) return verdict('False', 'NeedsAttention', firstFew(findings));
  if (ready.status !== 'True') return ready;
  const items = nodes.assessment?.workloads?.items ?? [];
  const pending = firstFew(items.filter(({ isPending }) => isPending).map(({ owner }) => shownName(owner)));
  if (pending !== '')
    return verdict('Unknown', 'CheckingWorkloads', `it is too early to tell whether these workloads work: ${pending}`);
  const unverified = unverifiedText({ items });
  if (unverified !== undefined) return verdict('Unknown', 'UnverifiedWorkloads', unverified);
  return verdict('True', 'Healthy', 'every node was read, and there is no finding');
}

/** The WorkloadsFailing condition. A canary's soak counts from its last transition, which other findings do not move. */
export function workloadsVerdict(nodes: Nodes): Verdict {
  if (nodes.assessment === undefined) return verdict('Unknown', 'Unreachable', 'the workloads have not been read');
  const failing = messagesOf(nodes, 'WorkloadFailing');
  if (failing.length > 0) return verdict('True', 'WorkloadFailing', firstFew(failing));
  return verdict('False', 'NoFailingWorkload', 'no workload is known to fail after a rotation');
}

export function driftVerdict(nodes: Nodes): Verdict {
  const drift = messagesOf(nodes, 'Drift');
  if (drift.length > 0) return verdict('True', 'ConfigurationDrift', firstFew(drift));
  if (messagesOf(nodes, 'Unreadable').length > 0)
    return verdict('Unknown', 'Unreachable', 'not every node could be read');
  const [outdated] = messagesOf(nodes, 'StoreOutdated');
  if (outdated !== undefined) return verdict('True', 'ConfigurationDrift', outdated);
  return verdict('False', 'InSync', 'every node uses the secrets in the bundle');
}

/**
 * The SecretsExposed condition. Unlike drift, it is also reported during a rotation, because a leaked secret works
 * until the last node has dropped it.
 */
export function exposureVerdict(nodes: Nodes): Verdict {
  const { exposure, machinesIncomplete } = nodes;
  const lines = messagesOf(nodes, 'Exposed');
  if (lines.length > 0) return verdict('True', 'LeakedSecretInUse', firstFew(lines));
  const isUnread = exposure?.hasLeaked && (exposure.unread.length > 0 || machinesIncomplete !== undefined);
  if (exposure === undefined || isUnread) return verdict('Unknown', 'Unreachable', 'not every node could be read');
  return verdict('False', 'NoLeakedSecret', 'no node holds a secret that is listed as leaked');
}

function firstFew(items: readonly string[], count = 5): string {
  return items.slice(0, count).join('; ') + (items.length > count ? ` and ${items.length - count} more` : '');
}
