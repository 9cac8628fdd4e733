import type { Remedies, TalosOperation } from '../../api/v1alpha1/index.ts';
import { messageOf } from '../../pkg/errors/index.ts';
import { withProxyAdvice } from '../../pkg/net/index.ts';
import { reportsFailureOf } from '../engine/failures.ts';
import { reportedRemedies } from '../engine/report/remedies.ts';
import { type Explanation, explain, NOTHING_TO_DO } from '../rotation/ca/explain.ts';
import { DEFAULT_SETTINGS } from '../rotation/context.ts';
import { decide } from '../rotation/decide.ts';
import { blockedBy, type Decision, retriesBlock } from '../rotation/decision.ts';
import type { Observation } from '../rotation/observation.ts';
import { isBlocked, lacksSourceCopy } from '../rotation/queue.ts';
import { CHECK_ROUTE, isOutOfReach } from '../rotation/remedies/nodes.ts';
import { explainedText, hasCause } from '../rotation/report-text.ts';
import type { ClusterView } from './cluster-view.ts';
import { addressesOf } from './recovery/component-advice.ts';
import { asHurried } from './recovery/hurry.ts';
import type { ConfigPorts } from './recovery/inspect.ts';
import { componentsDuring } from './status/components.ts';
import { operationStanding } from './status/progress.ts';
import { assessCluster } from './status/read-assessment.ts';

/** Why an operation is in its current state. */
export interface Diagnosis {
  readonly explanation: Explanation;
  readonly source: {
    /** Whether the explanation is based on the live cluster or on the stored status. */
    readonly looked: 'now' | 'stored';
    /** Why the live cluster could not be read. */
    readonly problem?: string;
  };
}

type Live = ConfigPorts & { readonly view: ClusterView };

/**
 * If the store is outdated, puts the remedy for that first. After a store was restored in mid-operation, the engine's
 * own remedies wrongly blame the nodes, or ask for a hand-off that is long over.
 */
async function withStoreFirst(remedies: Remedies, live: Live): Promise<Remedies> {
  const assessed = await assessCluster(live, live.view).catch(() => undefined);
  const { findings = [], next } = assessed?.assessment ?? {};
  const outdated = findings.find(({ kind }) => kind === 'StoreOutdated');
  if (outdated === undefined || next === undefined) return remedies;
  const { choices = [], ...step } = next;
  return [
    { ...step, description: `Check the store first, because ${outdated.message}. ${step.description}` },
    ...choices.map(({ label, ...choice }) => ({ ...choice, description: `${label}? ${choice.description}` })),
    ...remedies,
  ];
}

/** The advice for a wait while no node can be read. Nothing is then known about the list of nodes. */
function routeAdvice(explanation: Explanation, { machinesIncomplete }: Observation): string {
  const own = explanation.reason === 'MachineListIncomplete' ? '' : ` ${explanation.advice}`;
  const advice = `${CHECK_ROUTE} Then check that the control planes and their API servers are running.${own}`;
  return withProxyAdvice(advice, machinesIncomplete);
}

/**
 * Puts first a fault of etcd or an API server that no restart explains, as the status reports it. The engine may be
 * waiting for something else, and blocks only later.
 */
function withFaultFirst(explanation: Explanation, observation: Observation): Explanation {
  if (explanation.state === 'blocked') return explanation;
  const {
    etcd = [],
    notReady,
    silentApiServers = [],
    addresses,
  } = componentsDuring(observation, observation.operation);
  const servers = [...notReady, ...silentApiServers];
  const faults = [
    ...etcd.map(({ message }) => message),
    ...servers.map(({ name }) => `kube-apiserver on ${name} is not ready`),
  ];
  if (faults.length === 0) return explanation;
  const own = explanation.advice === NOTHING_TO_DO ? '' : ` ${explanation.advice}`;
  const sick = etcd.flatMap(({ node }) => node ?? []);
  const nodes = addressesOf(sick.length > 0 ? sick : servers.map(({ name }) => name), addresses);
  const how =
    sick.length > 0
      ? `read its log with talosctl -n ${nodes} logs etcd`
      : `find its container with talosctl -n ${nodes} containers -k, and read its log with talosctl -n ${nodes} logs -k ID`;
  const advice = `${faults.join('. ')}. No restart explains that, so ${how}.${own}`;
  return { ...explanation, advice };
}

/**
 * Reports "blocked" where the engine would wait or retry, if the stored status is already blocked on that problem. A
 * new process would retry first, but the status shows that retrying has not helped.
 */
function stillBlocked({ status }: TalosOperation, decision: Decision): Decision {
  const wasBlocked = isBlocked({ status });
  // If the status says that an action failed, assume that it still fails: `explain` cannot run the action to find out.
  const keepsFailing =
    wasBlocked &&
    decision.kind === 'act' &&
    (['CallFailed', 'SecretLeaked', 'ObjectUnreadable'].includes(status.reason) ||
      reportsFailureOf(status, decision.effect));
  // A scan for unreadable objects only looks for the cause of a block.
  const seeksCause = wasBlocked && decision.kind === 'act' && decision.effect.kind === 'find-unreadable';
  if (keepsFailing || seeksCause) return blockedBy({ reason: status.reason, message: status.message });
  const waitsAgain = wasBlocked && decision.kind === 'wait' && decision.reason === status.reason;
  return waitsAgain || retriesBlock(status, decision) ? blockedBy(decision) : decision;
}

/**
 * Explains what the engine would do now. Uses the stored status without `live`, if the cluster cannot be read, or if
 * the controller has refused or queued the operation, since the engine does not run then.
 */
export async function diagnoseOperation(operation: TalosOperation, live?: Live): Promise<Diagnosis> {
  const isIdle = ['Completed', 'Refused', 'Queued'].includes(operationStanding(operation).state);
  if (live === undefined || isIdle || lacksSourceCopy(operation))
    return { explanation: explain(operation), source: { looked: 'stored' } };
  try {
    const observation = await live.view.observe(await asHurried(live.store, operation));
    const decision = stillBlocked(operation, decide(observation, DEFAULT_SETTINGS));
    const own = reportedRemedies(decision, observation);
    const remedies = own && (await withStoreFirst(own, live));
    const reported = { ...decision, ...explainedText(decision, observation, own) };
    const nodes = observation.endpoints ?? observation.machines;
    const explanation = withFaultFirst(explain(operation, reported, remedies, nodes), observation);
    const isLost = remedies === undefined && hasCause(reported) && isOutOfReach(observation);
    const advice = isLost ? routeAdvice(explanation, observation) : explanation.advice;
    return { explanation: { ...explanation, advice }, source: { looked: 'now' } };
  } catch (error) {
    const problem = messageOf(error);
    return { explanation: explain(operation), source: { looked: 'stored', problem } };
  }
}
