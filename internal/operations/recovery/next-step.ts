import {
  adviceFor,
  CLAUSES,
  intentOf,
  isRepair,
  type NextStep,
  PIPED_SOURCE,
  TARGETS,
  type TalosOperation,
} from '../../../api/v1alpha1/index.ts';
import { isProxyFault } from '../../../pkg/net/index.ts';
import { expiredCas, expiryText, outlivedCa } from '../../engine/expired-cas.ts';
import { NO_ENDPOINTS } from '../../engine/index.ts';
import { RESET_WORKER } from '../../rotation/membership/exclusions.ts';
import { someNames } from '../../rotation/names.ts';
import { downAtHandOff } from '../../rotation/owner-steps/before-switch.ts';
import { isBlocked, isLeakResponse } from '../../rotation/queue.ts';
import { CHECK_ROUTE } from '../../rotation/remedies/nodes.ts';
import { fix } from '../../rotation/remedies/remedy.ts';
import { replacingStep } from '../../store/lost-rotation.ts';
import type { Facts } from '../admission/facts.ts';
import { hasRotatedTalosCa, otherCaText, resetText } from '../admission/foreign-nodes.ts';
import type { AdvisedStep } from '../admission/move.ts';
import { PLAIN_REPAIR, toFinish, toRepair, toReplaceExpired, toRotate } from '../admission/steps.ts';
import { toResumeRecords } from '../admission/store.ts';
import { followable } from '../admission/ways-out.ts';
import { missingEndpointsAdvice } from '../endpoint-advice.ts';
import { type Compared, type Stored, targetsOf } from '../status/facts.ts';
import { operationStanding } from '../status/progress.ts';
import { DOUBT } from './approval.ts';
import { apiServerAdvice, etcdAdvice, quorumAdvice, removeMember, STALE_SERVICES } from './component-advice.ts';
import { powerOn, powerOnFor, withLoss } from './down-nodes.ts';
import { outdatedStep } from './outdated-store.ts';

function noAnswer({ isSlow }: Compared): NextStep {
  const slow = isSlow ? ' Every call timed out, so this host or the network may only be slow.' : '';
  return fix(
    `No node answers.${slow} ${CHECK_ROUTE} Then check the cluster's Talos endpoints, that the control planes are running, and that their TCP port 50000 is open.`,
  );
}

/**
 * The next step for a cluster's findings: the most urgent action that Ichor would allow now, or an allowed step that
 * unblocks it. If there is none, the step is manual. Called only for a cluster with findings.
 */
export async function nextStep(facts: Facts, stored: Stored, nodes: Compared): Promise<NextStep> {
  const endpoints = facts.view.givenEndpoints ?? (await facts.store.endpoints());
  if (endpoints.length === 0 && nodes.incomplete !== undefined)
    return fix(`Ichor could ask no node, because ${NO_ENDPOINTS}. ${missingEndpointsAdvice(facts.store)}`);
  if (nodes.outdated.length > 0) return outdatedStep(facts, nodes.outdated, nodes.unordered);
  let byHand: NextStep | undefined;
  for (const step of await wanted(facts, stored, nodes)) {
    const found = await followable(step, facts);
    // Prefer an action that Ichor can run, or manual work on one node. Slower work, such as an upgrade, is the
    // fallback.
    if (found?.isMove || found?.advice.node !== undefined) return found.advice;
    byHand ??= found?.advice;
  }
  // The assessment puts the advice for the proxy before this.
  if (isProxyFault(nodes.incomplete) && !nodes.etcd?.length) return fix(`The error is: ${nodes.incomplete}.`);
  return nodes.isUnreachable ? noAnswer(nodes) : (byHand ?? (await nodeWork(facts, nodes)));
}

/** The actions that the findings call for, most urgent first. Admission decides whether each can run now. */
async function wanted(facts: Facts, stored: Stored, nodes: Compared): Promise<AdvisedStep[]> {
  const { underWay, unstarted = [], stranded, lost, partial, kept } = stored;
  const { exposed, drift, rebootRequired, unconfirmed, unread, leftOut, workers, revived = [] } = nodes;
  const state = await facts.store.readState();
  const expired = expiredCas(state, facts.clock.now());
  if (expired.length > 0)
    return [toReplaceExpired(`Replace what has expired, which is an outage: ${expiryText(state, expired)}.`, expired)];
  if (underWay !== undefined) {
    const isDown = drift.length > 0 || nodes.incomplete !== undefined;
    const lacksCa = isDown && (await outlivedCa(facts.store, underWay));
    return [...(lacksCa ? [toRepair('Bring the new CA to the nodes.')] : []), underWayStep(facts, underWay, nodes)];
  }
  if (stranded.length > 0) return [await toResumeRecords(facts, stranded)];

  // A suggested rotation excludes unconfirmed workers, and keeps the exclusions that the user chose earlier.
  const distrusted = workers.filter(
    (name) => unconfirmed.includes(name) || (unread.includes(name) && leftOut?.nodes.includes(name)),
  );
  const without = (earlier: readonly string[] = []): string[] => [...new Set([...earlier, ...distrusted])];
  const leaked = targetsOf(exposed.filter(({ isCurrent }) => isCurrent));
  if (lost !== undefined) {
    // After a leak, an ordinary rotation starts again as the response to it. Its `--to` bundle was in the lost store.
    const targets = TARGETS.filter((each) => leaked.includes(each) || lost.targets.includes(each));
    const response = leaked.length > 0 && !lost.compromised && { targets, compromised: true, to: undefined };
    const again = { ...lost, ...response, excludeNodes: without(lost.excludeNodes) };
    return [{ ...toRotate(facts, '', again), advice: replacingStep(again) }];
  }
  // Have the user approve unconfirmed control planes first: one may be an intruder's, and would get the new secrets.
  const strangers = unconfirmed.filter((name) => nodes.controlPlanes.includes(name));
  if (strangers.length > 0) return [toRepair(DOUBT, { ...PLAIN_REPAIR, approved: strangers })];
  const options = { ...kept, excludeNodes: without(kept?.excludeNodes) };
  // Whether a node has reverted to a leaked secret. An attacker could then read any new secrets from that node.
  const isStale = exposed.some(
    ({ isCurrent, nodes: names }) => !isCurrent && names.some((name) => !unconfirmed.includes(name)),
  );
  // Find the workers that differ from the bundle where it has reverted to a replaced secret. A repair must not give
  // them that secret, so they are excluded from the rotation and repaired afterwards.
  const ahead = workers.filter((name) =>
    drift.some(({ machine, target }) => machine === name && revived.some((each) => each === target)),
  );
  // A `--to` bundle is of no use once a secret that the cluster took from it has leaked.
  const spent = partial && leaked.some((each) => !partial.remaining.includes(each)) && { to: undefined };
  return [
    isStale && toRepair('Remove the leaked secrets from the nodes.'),
    ...unstarted.filter(isLeakResponse).map((each) => startStep(facts, each)),
    leaked.length > 0 &&
      toRotate(facts, 'Replace the leaked secrets.', { ...options, ...spent, targets: leaked, compromised: true }),
    ...unstarted.filter((each) => !isLeakResponse(each)).map((each) => startStep(facts, each)),
    revived.length > 0 &&
      toRotate(facts, 'Replace those secrets again.', {
        excludeNodes: without([...options.excludeNodes, ...ahead]),
        targets: revived,
      }),
    partial && toRotate(facts, restText(partial.source), { ...options, targets: partial.remaining }),
    drift.length > 0 && toRepair('Bring the nodes back to the bundle.'),
    rebootRequired.length > 0 && toRepair('Reboot the control planes, so that etcd reloads its CAs.'),
    unconfirmed.length > 0 && toRepair(DOUBT, { ...PLAIN_REPAIR, approved: unconfirmed }),
  ].filter((step) => typeof step === 'object');
}

/** Ichor keeps no copy of a bundle after its rotation. */
function restText(source: string): string {
  return source.startsWith(PIPED_SOURCE)
    ? `If you have kept ${source}, rotate the rest to it. If not, ${CLAUSES.generatedKeys.cli}.`
    : `Rotate the rest to ${source}.`;
}

/** The step for the operation in progress. A node that is down comes first, whatever the operation waits for. */
function underWayStep(facts: Facts, operation: TalosOperation, nodes: Compared): AdvisedStep {
  const { reach = [] } = nodes;
  const { stage, remedies = [] } = operation.status;
  const step = handOffStep(facts, operation, nodes) ?? operationStep(facts, operation);
  if (step.advice.action === 'power-on')
    return stage === 'Pending' || isRepair(operation.spec)
      ? step
      : { advice: withLoss(step.advice, reach, operation, facts.clock.now()) };
  // If the engine has seen the node and put another remedy first, it knows the cause.
  const down = remedies.some(({ action }) => action === 'power-on')
    ? undefined
    : powerOnFor(operation, reach, facts.clock.now());
  if (down !== undefined) return { advice: nodes.isUnreachable ? noAnswer(nodes) : down };
  // Without a quorum, neither waiting nor resuming helps. A blocked operation has its own remedies.
  const etcd = isBlocked(operation) ? undefined : quorumAdvice(nodes);
  return etcd ? { advice: fix(etcd) } : step;
}

/**
 * The step at the hand-off, if the nodes have gone down or come back since the status was stored. No process may be
 * running to update it.
 */
function handOffStep(facts: Facts, operation: TalosOperation, nodes: Compared): AdvisedStep | undefined {
  const { metadata, spec, status } = operation;
  if (status.reason !== 'AwaitingCredentials' || metadata.deletionTimestamp !== undefined) return undefined;
  if (nodes.isUnreachable) return { advice: noAnswer(nodes) };
  const down = nodes.unread.filter((name) => !(nodes.workers.includes(name) && spec.excludeNodes?.includes(name)));
  const isSick = Boolean(nodes.etcd?.length || nodes.notReady.length || nodes.silentApiServers?.length);
  const [node] = down;
  if (downAtHandOff(status) !== undefined)
    return node === undefined && !isSick ? toFinish(facts, operation) : undefined;
  if (node === undefined) {
    const description = etcdAdvice(nodes) ?? apiServerAdvice(nodes);
    return description === undefined ? undefined : { advice: fix(description) };
  }
  return { advice: powerOn(down, nodes.reach ?? []) };
}

/** The next step for an unfinished operation. If it is blocked, the engine's own remedies are used. */
function operationStep(facts: Facts, operation: TalosOperation): AdvisedStep {
  const { metadata, status } = operation;
  const { state, remedies } = operationStanding(operation);
  const remedy = remedies[0] ?? (['Blocked', 'Refused'].includes(state) ? fix(adviceFor(status.reason)) : undefined);
  return remedy === undefined ? toFinish(facts, operation) : { advice: { ...remedy, operation: metadata.name } };
}

/** The next step for an operation that has not started. The remedies in its status may be out of date. */
function startStep(facts: Facts, operation: TalosOperation): AdvisedStep {
  const [best] = (operation.status.remedies ?? []).map(intentOf);
  const isCurrent = facts.store.directory === undefined && best?.kind !== 'repair';
  const { advice } = isCurrent ? operationStep(facts, operation) : toFinish(facts, operation);
  return { advice, move: { kind: 'rotate', operation } };
}

/** Manual work on the nodes, for when no Ichor command applies. */
async function nodeWork(facts: Facts, nodes: Compared): Promise<NextStep> {
  const { untrusted, controlPlanes, leftOut, notReady, incomplete, unread } = nodes;
  const planes = untrusted.filter((name) => controlPlanes.includes(name));
  const etcd = etcdAdvice(nodes);
  // A control plane on other CAs may be why etcd is unhealthy.
  if (etcd !== undefined && planes.length === 0) return fix(etcd);
  if (untrusted.length > 0) return forUntrusted(facts, nodes, planes);
  if (leftOut !== undefined) return { ...fix(`${leftOut.message}.`), intent: { kind: 'rejoin' } };
  const server = apiServerAdvice(nodes);
  if (server !== undefined) return fix(server);
  const ifGone = (names: readonly string[]): string =>
    names.some((name) => controlPlanes.includes(name))
      ? `If a node is gone for good, delete its Node. For a control plane, first remove its member with ${removeMember(nodes, names)}.`
      : 'If a node is gone for good, delete its Node.';
  const unready = notReady.map(({ name }) => name);
  if (unready.length > 0) return fix(`Make ${someNames(unready)} Ready. ${ifGone(unready)}`);
  if (incomplete !== undefined) return fix(`Fix the list of nodes: ${incomplete}. ${STALE_SERVICES}`);
  if (unread.length > 0) return fix(`Make ${someNames(unread)} reachable. ${ifGone(unread)}`);
  if (nodes.drift.some(({ target }) => target === 'etcd-encryption'))
    return fix('Objects may need that key. Remove it with ichor cluster rotate --only etcd-encryption.');
  return fix('Ichor has no command for this. Give the nodes that are named configs generated from the current bundle.');
}

async function forUntrusted(
  facts: Facts,
  { untrusted, leftOut }: Compared,
  planes: readonly string[],
): Promise<NextStep> {
  const skipped = untrusted.filter((name) => leftOut?.nodes.includes(name));
  if (skipped.length === 0 && !(await hasRotatedTalosCa(facts, (await facts.drift()).observation.machines)))
    return fix(otherCaText(untrusted));
  const why = skipped.length === 0 ? '' : `${someNames(skipped)} ${skipped.length === 1 ? 'was' : 'were'} left out. `;
  // For a TalosCluster, suggest the CLI before a reset: it can try archived bundles that the controller cannot read.
  const unless = facts.store.directory === undefined ? ', unless ichor config apply can read it' : '';
  return fix(`${why}${planes.length > 0 ? resetText(planes) : resetText(untrusted, RESET_WORKER)}${unless}.`);
}
