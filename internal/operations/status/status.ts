import {
  type Assessment,
  CA_TARGETS,
  type CaTarget,
  isBeingAborted,
  type TalosOperation,
} from '../../../api/v1alpha1/index.ts';
import { caOf, type SecretsBundle } from '../../../pkg/bundle/index.ts';
import { keyTypeName } from '../../../pkg/pki/index.ts';
import type { ExposedSecret } from '../../engine/leaks/exposure.ts';
import { pairPolicy } from '../../rotation/keys/pair.ts';
import type { MachineObservation } from '../../rotation/observation.ts';
import { leftToOwners } from '../../rotation/workloads/left.ts';
import { type StaleWorkloads, staleWorkloadsOf } from '../../rotation/workloads/listed.ts';
import { holdOf } from '../../rotation/workloads/switch-hold.ts';
import { replacingStep } from '../../store/lost-rotation.ts';
import type { PartialRotation } from '../../store/source-bundle.ts';
import type { ClusterView } from '../cluster-view.ts';
import { trustedBy } from '../completion.ts';
import { isStoppedBeforeStart } from '../operations.ts';
import type { LeftOut } from './left-out.ts';
import { type Material, readMaterials } from './materials.ts';
import { otherCaLines } from './other-cas.ts';
import { operationStanding } from './progress.ts';
import { type AssessmentPorts, assessCluster } from './read-assessment.ts';
import { unhealthyPlanes } from './unhealthy-planes.ts';

/** The live state of a cluster. */
export interface ClusterStatus extends Assessment {
  /** The cluster's name, or `null` if no node is reachable. */
  readonly cluster: string | null;
  readonly certificates: readonly CertificateStatus[];
  /** The fingerprints and dates of all nine secrets. */
  readonly secrets: readonly Material[];
  /** The cluster's policy and role in an Active/Standby pair. Absent if it is not in a pair. */
  readonly pair?: { readonly policy: string; readonly role: string; readonly revision: number };
  readonly machines: readonly MachineStatus[];
  /** The nodes that take no new pods. */
  readonly cordoned: readonly string[];
  /** Why the list of nodes may be incomplete. */
  readonly incomplete: string | null;
  /** The workloads that need a restart to load the new Kubernetes CA. Absent if there are none. */
  readonly staleWorkloads?: StaleWorkloads | undefined;
  /** The workers that missed the last rotation and have not come back. Absent if there are none. */
  readonly leftOut?: LeftOut | undefined;
  readonly drift: readonly string[];
  readonly rebootRequired: readonly string[];
  /** The advice on each CA that nodes trust beside the bundle's. */
  readonly otherCas?: readonly string[];
  /** The nodes that need approval to receive secrets after a leak. Absent if there are none. */
  readonly unapproved?: readonly string[];
  /** The leaked secrets that the readable nodes still hold. Absent if there are none. */
  readonly exposed?: readonly ExposedSecret[];
  /** Rotation records that no operation is using. Absent if there are none. */
  readonly strandedRecords?: readonly string[];
  /** After an import in mid-rotation: the arguments of the ichor command that brings the cluster to a clean state. */
  readonly unfinished?: { readonly targets: readonly string[]; readonly args: readonly string[] };
  /** What remains to rotate, if the last rotation took only some of the secrets in its `--to` bundle. */
  readonly partial?: PartialRotation | undefined;
  readonly operation: OperationSummary | null;
}

type OperationSummary = Pick<TalosOperation['status'], 'phase' | 'stage' | 'reason' | 'message'> & {
  readonly name: string;
  readonly paused: boolean;
};

/** Reads every node and compares it with the bundle. */
export async function clusterStatus({
  view,
  ...ports
}: AssessmentPorts & { view: ClusterView }): Promise<ClusterStatus> {
  const { store, clock } = ports;
  const { assessment, stored, compared, observation, secrets, judged } = await assessCluster(ports, view);
  const { underWay, lost, stranded, partial } = stored;
  const { rebootRequired, exposed, unconfirmed, leftOut } = compared;
  const drift = compared.drift.map(({ line }) => line);
  const unhealthy = unhealthyPlanes(compared);
  const { bundle } = await store.readState();
  const shown = underWay ?? (await store.listOperations()).find(isStoppedBeforeStart);
  const policy = pairPolicy(await store.policies?.());
  return {
    cluster: observation.machines.some((each) => each.talos.known) ? await view.clusterName() : null,
    ...assessment,
    certificates: certificateStatuses(bundle, clock.now()),
    secrets: await readMaterials(store),
    ...(policy?.pair && { pair: { policy: policy.name, ...policy.pair } }),
    machines: observation.machines.map((machine) => ({
      ...machineStatus(machine, secrets.unread.get(machine.name)),
      ...(unhealthy.has(machine.name) && { unhealthy: unhealthy.get(machine.name) }),
    })),
    cordoned: observation.machines.filter(({ node }) => node.known && node.value?.cordoned).map(({ name }) => name),
    incomplete: observation.machinesIncomplete ?? null,
    staleWorkloads: await currentStaleWorkloads(view, underWay, judged),
    ...{ leftOut, drift, rebootRequired, partial },
    ...(!shown && !lost && stranded.length === 0 && { otherCas: otherCaLines(observation, bundle) }),
    ...(unconfirmed.length > 0 && { unapproved: unconfirmed }),
    ...(exposed.length > 0 && { exposed }),
    ...(lost &&
      !underWay && {
        unfinished: {
          targets: lost.targets,
          args: (assessment.next?.rotation && assessment.next.args) ?? replacingStep(lost).args,
        },
      }),
    ...(stranded.length > 0 && { strandedRecords: stranded.map(({ name }) => name) }),
    operation: shown === undefined ? null : operationStatus(shown),
  };
}

/** The workloads that still need a restart for the latest Kubernetes CA. */
async function currentStaleWorkloads(
  view: ClusterView,
  underWay: TalosOperation | undefined,
  judged: readonly TalosOperation[],
): Promise<StaleWorkloads | undefined> {
  const latest = [underWay, ...judged].find((each) => each?.status.caRotation.targets.includes('kubernetes'));
  if (latest === undefined || isBeingAborted(latest)) return undefined;
  const live = latest === underWay ? (await view.observe(latest)).kubernetes.stalePods : undefined;
  if (!live?.known) return staleWorkloadsOf(latest);
  return staleWorkloadsOf(latest, { ...leftToOwners(latest, live.value), ...holdOf(latest, live.value) });
}

/** One CA of the bundle. */
export interface CertificateStatus {
  readonly name: CaTarget;
  readonly fingerprint: string;
  readonly expires: string;
  readonly daysLeft: number;
  /** Such as `ecdsa-p384` or `ml-dsa-65`. */
  readonly keyType: string;
}

/** The four CAs of a bundle and their expiry. */
export function certificateStatuses(bundle: SecretsBundle, now: number): CertificateStatus[] {
  return CA_TARGETS.map((name) => {
    const { certificate } = caOf(bundle, name);
    const { fingerprint, notAfter } = certificate;
    return {
      name,
      fingerprint,
      expires: new Date(notAfter).toISOString(),
      daysLeft: Math.floor((notAfter - now) / 86_400_000),
      keyType: keyTypeName(certificate),
    };
  });
}

/** One node, as it reports itself. */
export interface MachineStatus {
  readonly name: string;
  readonly address: string;
  readonly role: string;
  readonly version: string | null;
  readonly node: string;
  /** The state of the node's config for each CA. */
  readonly standing: Readonly<Partial<Record<CaTarget, string>>>;
  /** The CAs that the node reports as trusted. */
  readonly trusted: Readonly<Partial<Record<CaTarget, readonly string[]>>>;
  readonly problem: string | null;
  /** Set if its Talos API does not answer. */
  readonly unreachable?: true;
  /** Set if the call to its Talos API timed out. */
  readonly timedOut?: true;
  /** What is wrong with the node's etcd member or API server. */
  readonly unhealthy?: string | undefined;
}

function machineStatus(
  { name, address, role, talos, node }: MachineObservation,
  unread: string | undefined,
): MachineStatus {
  const known = talos.known ? talos.value : undefined;
  const targets =
    known === undefined ? [] : CA_TARGETS.filter((target) => known.standing[target].stage !== 'NotConcerned');
  return {
    name,
    address,
    role,
    version: known?.version ?? null,
    node: !node.known
      ? 'unknown'
      : node.value === undefined
        ? 'no Node'
        : node.value.ready
          ? 'Ready'
          : node.value.readyMessage,
    standing: Object.fromEntries(targets.map((target) => [target, known?.standing[target].stage])),
    trusted: Object.fromEntries(
      targets.map((target) => [target, known === undefined ? [] : trustedBy(known.pki, target)]),
    ),
    problem: talos.known ? (unread ?? null) : problemOf(talos),
    ...(!talos.known && talos.why === 'unreachable' && { unreachable: true }),
    ...(!talos.known && talos.timedOut && { timedOut: true }),
  };
}

/** Formats an error without repeating its kind, with which most messages already begin. */
function problemOf({ why, message }: { readonly why: string; readonly message: string }): string {
  return message.startsWith(`${why}: `) ? message : `${why}: ${message}`;
}

function operationStatus(operation: TalosOperation): OperationSummary {
  const { metadata, spec, status } = operation;
  return {
    name: metadata.name,
    paused: spec.paused,
    phase: status.phase,
    stage: status.stage,
    reason: status.reason,
    message: operationStanding(operation).message,
  };
}
