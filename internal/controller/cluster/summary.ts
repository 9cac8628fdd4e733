import type { Finding, TalosOperation } from '../../../api/v1alpha1/index.ts';
import {
  type KeyChange,
  MOST_FINDINGS_OF_A_KIND,
  stampConditions,
  type TalosCluster,
  type TalosClusterStatus,
} from '../../../api/v1alpha1/resources/index.ts';
import { interruptedMessage } from '../../operations/admission/store.ts';
import { withKeptExposure } from '../../operations/status/kept-exposure.ts';
import { isKnown } from '../../rotation/context.ts';
import { KEY_RECORD_DOCUMENT } from '../../store/documents.ts';
import { fingerprintOfKeys, nextStepCommands } from '../../store/kubernetes/index.ts';
import { rotating, type Verdict, verdict } from '../conditions.ts';
import { encryptionState } from './encryption.ts';
import type { ClusterKeys } from './keys.ts';
import {
  assessmentOf,
  backupVerdict,
  certificatesOf,
  driftVerdict,
  expiryVerdict,
  exposureVerdict,
  healthyVerdict,
  type Nodes,
  readyVerdict,
  workloadsVerdict,
} from './status.ts';

/** What one refresh found. */
export interface ClusterFacts {
  readonly keys: ClusterKeys | undefined;
  /** Why the cluster's keys could not be loaded. */
  readonly problem: Verdict | undefined;
  readonly nodes: Nodes;
  readonly notReady: readonly string[];
  /** The operation that is past its preflight. */
  readonly changing: TalosOperation | undefined;
  /** Rotation records that no operation is resuming. */
  readonly stranded: readonly string[];
  readonly history: KeyChange[] | undefined;
  /** The condition `BundleSecretStale`. */
  readonly secret: Verdict;
  readonly now: number;
}

/**
 * The status that follows from these facts. So that alerts keep working, the last known certificates stay while the
 * bundle cannot be read, and the leaked secrets while their nodes cannot. Nothing else depends on the previous status.
 */
export function statusOf({ metadata, status: before }: TalosCluster, facts: ClusterFacts): TalosClusterStatus {
  const { keys, nodes, changing, stranded, now } = facts;
  const history = facts.history ?? before?.secretEncryption?.history ?? [];
  const { upToDate, ...encryption } = encryptionState({
    layouts: nodes.layouts ?? [],
    running: changing,
    history,
    isInterrupted: stranded.includes(KEY_RECORD_DOCUMENT),
    drift: (nodes.secrets?.drift ?? []).filter(({ target }) => target === 'etcd-encryption').map(({ line }) => line),
  });
  const certificates = keys ? certificatesOf(keys.bundle) : (before?.certificates ?? []);
  const bundleFingerprint = keys ? fingerprintOfKeys(keys.bundle, keys.files) : before?.bundleFingerprint;
  const backup = backupVerdict(metadata, keys?.notBackedUp);
  const { ready, drifted } = healthOf(facts);
  const { findings: found, next } = assessmentOf(nodes);
  const unchecked = nodes.machinesIncomplete === undefined ? nodes.machines.filter((each) => !isKnown(each)) : 'all';
  const findings = withKeptExposure<Finding>(before?.findings ?? [], found, unchecked);
  const conditions = [
    { type: 'Ready', ...ready },
    { type: 'Healthy', ...healthyVerdict(nodes, ready) },
    { type: 'Drifted', ...drifted },
    { type: 'CertificatesExpiring', ...expiryVerdict(certificates, now) },
    { type: 'BundleBackupStale', ...backup },
    { type: 'BundleSecretStale', ...facts.secret },
    { type: 'EtcdDataEncryptionUpToDate', ...upToDate },
    { type: 'SecretsExposed', ...exposureVerdict({ ...nodes, assessment: { findings } }) },
    { type: 'WorkloadsFailing', ...workloadsVerdict(nodes) },
  ];
  return {
    ...{ certificates, bundleFingerprint },
    rotated: keys ? keys.rotated : before?.rotated,
    observedGeneration: metadata.generation,
    observedAt: new Date(now).toISOString(),
    nextExpiry: certificates.map(({ notAfter }) => notAfter).sort()[0],
    machines: nodes.machines.length || before?.machines,
    backupFingerprint: backup.status === 'False' ? bundleFingerprint : before?.backupFingerprint,
    interruptedRotations: stranded.length > 0 ? [...stranded] : undefined,
    secretEncryption: { ...encryption, history },
    findings: [...Map.groupBy(findings, ({ kind }) => kind).values()].flatMap((group) =>
      group.slice(0, MOST_FINDINGS_OF_A_KIND).map(({ nodes, ...finding }) => ({
        ...finding,
        // A leak can concern every node, and any other finding only one.
        ...(nodes && finding.kind !== 'Exposed' && { nodes }),
      })),
    ),
    next: next && {
      description: next.description,
      commands: nextStepCommands(metadata, next),
      choices: next.choices?.map(({ label, ...step }) => ({
        label,
        description: step.description,
        commands: nextStepCommands(metadata, step),
      })),
    },
    conditions: stampConditions(before?.conditions, conditions, now),
  };
}

function healthOf({ problem, stranded, changing, nodes, notReady }: ClusterFacts): {
  ready: Verdict;
  drifted: Verdict;
} {
  if (stranded.length > 0) {
    const ready = verdict('False', 'RotationInterrupted', interruptedMessage(stranded));
    return { ready, drifted: { ...ready, status: 'True' } };
  }
  const inProgress = changing && rotating(changing);
  return { ready: problem ?? inProgress ?? readyVerdict(nodes, notReady), drifted: inProgress ?? driftVerdict(nodes) };
}
