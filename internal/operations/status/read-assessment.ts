import type { Assessment, Finding, NextStep, TalosOperation, Target } from '../../../api/v1alpha1/index.ts';
import { withProxyAdvice } from '../../../pkg/net/index.ts';
import type { OnActivity } from '../../engine/activity.ts';
import { unrepairedDrift } from '../../engine/history/unrepaired-drift.ts';
import { type Exposure, readExposure } from '../../engine/leaks/exposure.ts';
import { withNodeNames } from '../../engine/observe/endpoint-names.ts';
import { type SecretDriftReport, secretDrift } from '../../engine/observe/secret-drift.ts';
import { isKnown } from '../../rotation/context.ts';
import { planesAmong } from '../../rotation/gates/etcd-down.ts';
import { EXPORT_NOW } from '../../rotation/keys/export-wait.ts';
import { wrongLabels } from '../../rotation/membership/role-labels.ts';
import type { Observation } from '../../rotation/observation.ts';
import { hasRefusedSource, isRefused } from '../../rotation/queue.ts';
import { isOutOfReach } from '../../rotation/remedies/nodes.ts';
import { repairOf } from '../../rotation/repair/model.ts';
import { hasTimedOut } from '../../rotation/timeouts.ts';
import type { ClusterStore } from '../../store/index.ts';
import { readKnowledge } from '../../store/knowledge.ts';
import { readKeptOptions, readPartialRotation } from '../../store/source-bundle.ts';
import { factsOf } from '../admission/facts.ts';
import type { ClusterView } from '../cluster-view.ts';
import { movedEndpointsAdvice } from '../endpoint-advice.ts';
import { draftOperation, isStoppedBeforeStart, operationUnderWay } from '../operations.ts';
import { type ConfigPorts, inspectDrift, REPAIR } from '../recovery/inspect.ts';
import { nextStep } from '../recovery/next-step.ts';
import type { LogPace } from '../workloads/log-pace.ts';
import { judgeWorkloads } from '../workloads/outcomes.ts';
import { assess } from './assess.ts';
import { withCauses } from './causes.ts';
import { componentsDuring, componentsOf, isListed } from './components.ts';
import { driftOf } from './drift.ts';
import type { Compared, Components, Stored } from './facts.ts';
import { type IdleOperations, readIdleOperations } from './idle-operations.ts';
import { approvedSinceRotation, leftOutOf } from './left-out.ts';
import { observeNodes } from './observe-nodes.ts';
import { isUntrusted, readOutdated } from './outdated.ts';
import { withPreviousKeyAdvice } from './previous-key.ts';
import { unexportedKeyFindings } from './unexported-key.ts';
import { assessWorkloads } from './workload-findings.ts';

/** An assessment, with the store and node state from which it was computed. */
export interface Assessed {
  readonly assessment: Assessment;
  readonly stored: Stored;
  readonly compared: Compared;
  /** An observation of every node, including those that the operation in progress does not affect. */
  readonly observation: Observation;
  readonly secrets: SecretDriftReport;
  readonly exposure: Exposure;
  /** The completed operations whose workloads were judged, newest first. */
  readonly judged: readonly TalosOperation[];
}

/** What an assessment needs. Without `logPace`, it reads the audit logs whenever a workload is unresolved. */
export interface AssessmentPorts extends ConfigPorts {
  readonly logPace?: LogPace | undefined;
  readonly onActivity?: OnActivity | undefined;
}

/** Reads the store and all the nodes, and assesses them. It stores only the outcomes of workloads. */
export async function assessCluster(ports: AssessmentPorts, view: ClusterView): Promise<Assessed> {
  const first = await assessOnce(ports, view);
  if (first.stored.underWay !== undefined || first.assessment.findings.length === 0) return first;
  // Assess again if an operation has started in the meantime, because its changes would show as drift.
  return (await operationUnderWay(ports.store)) === undefined ? first : assessOnce(ports, view);
}

async function assessOnce(ports: AssessmentPorts, view: ClusterView): Promise<Assessed> {
  const { store, clock } = ports;
  const stored = await readStored(store);
  const isIdle = !stored.underWay && !stored.lost && stored.stranded.length === 0;
  const report = isIdle ? await inspectDrift(ports, view) : undefined;
  const seen = report?.first ?? (await observeNodes(view, clock.now()));
  const observation = report ? { ...seen, machines: seen.machines.filter((each) => isListed(seen, each)) } : seen;
  const secrets = await secretDrift(store, view.session, seen.machines);
  const exposure = await readExposure(store, view.session, seen.machines);
  const { machines, unconfirmed = [] } = report?.observation ?? seen;
  const isRead = (name: string): boolean => machines.some((each) => each.name === name && isKnown(each));
  const drifted = report ? repairOf(report).secrets : secrets.drift;
  const operations = await store.listOperations();
  // This copy was read after the nodes, so it records every restart that they show.
  const running = operations.find(({ metadata }) => metadata.uid === stored.underWay?.metadata.uid) ?? stored.underWay;
  // Fall back to the endpoints if no Node is listed, as when no control plane accepts the store's credentials.
  const answering = machines.length > 0 ? machines : (await view.observe(draftOperation(REPAIR, clock.now()))).machines;
  const planes = planesAmong(answering);
  const order = await readOutdated(store, view.session, answering, { drift: drifted });
  const drift = report?.drift ?? [...driftOf(seen), ...secrets.drift];
  const unrepaired =
    report && order.targets.length === 0 ? await unrepairedDrift(store, view.session, machines, drift) : [];
  const compared: Compared = {
    outdated: order.targets,
    unordered: order.unordered,
    revived: order.revived.filter((target) => !exposure.exposed.some((each) => each.target === target)),
    exposed: exposure.exposed,
    presumed: presumedLeaks(exposure, seen.machines, order.targets),
    drift: [...drift, ...unrepaired],
    rebootRequired: report?.rebootRequired ?? [],
    unconfirmed: report ? unconfirmed : [],
    unread: observation.machines.map(({ name }) => name).filter((name) => !isRead(name) || secrets.unread.has(name)),
    reach: machines.map((each) => ({
      name: each.name,
      role: each.role,
      unreachable: isOutOfReach({ machines: [each] }),
      timedOut: hasTimedOut(each.talos),
    })),
    untrusted: machines.filter(isUntrusted).map(({ name }) => name),
    ...(await readComponents(view, seen, answering, running)),
    controlPlanes: machines.filter(({ role }) => role === 'controlplane').map(({ name }) => name),
    workers: machines.filter(({ role }) => role === 'worker').map(({ name }) => name),
    wrongLabels: wrongLabels(seen),
    incomplete: seen.machinesIncomplete,
    isUnreachable: answering.length > 0 && isOutOfReach({ machines: answering }),
    isSlow: answering.every(({ talos }) => hasTimedOut(talos)),
    hasNoPlane: seen.machinesIncomplete !== undefined && planes.length > 0 && isOutOfReach({ machines: planes }),
    leftOut: leftOutOf(operations, observation.machines),
  };
  const back = approvedSinceRotation(operations);
  // Drop the exclusions of Nodes that have since been deleted, because an unknown name would be refused.
  const excludeNodes = stored.kept?.excludeNodes?.filter(
    (name) => seen.machines.some((each) => each.name === name) && !(back.includes(name) && isRead(name)),
  );
  const found = assess(stored, compared);
  const idle = await readIdleOperations({ store, view, clock }, stored.underWay, seen.machines);
  const isOutdated = order.targets.length > 0;
  const judged = await judgeWorkloads({ ...ports, view, machines: seen.machines, isOutdated }, operations);
  const others = [...idle.findings, ...found];
  const { next: workloadStep, ...ofWorkloads } = assessWorkloads(judged, compared);
  const unexported = await unexportedKeyFindings(store, operations, running);
  const findings = withCauses([...others, ...unexported, ...ofWorkloads.findings], compared, {
    machines,
    unread: secrets.unread,
    operations,
  });
  const facts = factsOf({ store, view, clock }, report && (async () => report));
  const urgent =
    idleStep(idle, stored, compared) ||
    (others.length > 0 &&
      (await nextStep(facts, { ...stored, underWay: running, kept: { ...stored.kept, excludeNodes } }, compared)));
  const step = withExport(unexported, urgent, workloadStep);
  const next = step && {
    ...step,
    description: withPreviousKeyAdvice(
      withProxyAdvice(withEndpoints(step, store, compared), compared.incomplete),
      answering,
      running !== undefined,
    ),
  };
  const assessment = { ...ofWorkloads, findings, ...(next && { next }) };
  return { assessment, stored, compared, observation, secrets, exposure, judged: judged.operations };
}

/** Only a control plane holds every secret, so until one is read, a leaked secret in the store counts as in use. */
function presumedLeaks(
  { stored, exposed, unread }: Exposure,
  machines: Observation['machines'],
  outdated: readonly Target[],
): Target[] {
  if (outdated.length > 0 || planesAmong(machines).some(({ name }) => !unread.includes(name))) return [];
  return stored.filter((target) => !exposed.some((each) => each.target === target));
}

/** An export needs no healthy cluster, so it is the thing to do while the controller works. */
function withExport(
  unexported: readonly Finding[],
  urgent: NextStep | false,
  last: NextStep | undefined,
): NextStep | undefined {
  return unexported.length > 0 && (!urgent || urgent.action === 'wait') ? EXPORT_NOW : urgent || last;
}

/** The health of etcd, the API servers and the Nodes. If no Node is listed, the endpoints stand in for them. */
async function readComponents(
  { session }: ClusterView,
  seen: Observation,
  answering: Observation['machines'],
  running: TalosOperation | undefined,
): Promise<Components> {
  const hasNodes = seen.machines.some((each) => isListed(seen, each));
  const standIns = seen.machines.length > 0 ? seen.machines : answering;
  const endpoints = hasNodes ? undefined : await withNodeNames(session, standIns);
  return running ? componentsDuring(seen, running, endpoints) : componentsOf(seen, endpoints);
}

/** If not even an endpoint answers, the control planes may have been replaced. */
function withEndpoints({ description, args }: NextStep, store: ClusterStore, nodes: Compared): string {
  const isLost = nodes.isUnreachable && nodes.incomplete !== undefined && args === undefined;
  return isLost ? `${description} ${movedEndpointsAdvice(store)}` : description;
}

/** The step for an idle operation, unless the cluster has findings besides the leak that this operation declared. */
function idleStep({ step, isFirst }: IdleOperations, stored: Stored, nodes: Compared): IdleOperations['step'] {
  const exposed = nodes.exposed.filter(({ operation, isCurrent }) => !isCurrent || operation !== step?.operation);
  return isFirst || (assess(stored, { ...nodes, exposed }).length === 0 && !stored.unstarted?.length)
    ? step
    : undefined;
}

/** Whether a refused operation would start once the cluster is fixed. */
function waitsForCluster(operation: TalosOperation): boolean {
  return isStoppedBeforeStart(operation) && isRefused(operation) && !hasRefusedSource(operation);
}

async function readStored(store: ClusterStore): Promise<Stored> {
  const { underWay, bundle, lost, records } = await readKnowledge(store);
  return {
    directory: store.directory,
    underWay,
    unstarted: underWay ? [] : (await store.listOperations()).filter(waitsForCluster),
    stranded: underWay === undefined ? records : [],
    lost,
    partial: await readPartialRotation(store, bundle),
    kept: await readKeptOptions(store, bundle),
  };
}
