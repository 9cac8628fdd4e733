import { CLAUSES, isRepair, type Remedy } from '../../../api/v1alpha1/index.ts';
import { furthestConfig, isBehind, issuingNewCa, isTwoStagesBehind } from '../ca/behind.ts';
import { type Context, controlPlanes, hasHealthyEtcd, isKnown, type KnownMachine } from '../context.ts';
import type { Blocker } from '../decision.ts';
import { hasStoppedEtcd } from '../gates/etcd-down.ts';
import { reportsEarlierBoot } from '../gates/nodes-ready.ts';
import { changesTrustdToken } from '../join/targets.ts';
import type { MachineObservation, Observation } from '../observation.ts';
import { awaitsRestart, startedTooEarly, unproved } from '../proof.ts';
import { mayReboot } from '../reboot/need.ts';
import { mayAdviseReboot, rebootCostsQuorum, runsEtcd } from '../reboot/quorum.ts';
import { hasLasted, hasTimedOut, timeoutText } from '../timeouts.ts';
import { forEtcdDown } from './etcd-down.ts';
import {
  exclude,
  forReturned,
  forStrayNode,
  forUnlisted,
  joinConfigArgs,
  removeControlPlane,
  restore,
  withoutControlPlane,
} from './members.ts';
import { fix, generalFix, runRepair } from './remedy.ts';
import { forLostApiServer, mayBlameConfig, rolledBackInVain } from './rollback.ts';
import { forUnusableTalosCa, wouldLoseTalosApi } from './talos-api.ts';

export const CHECK_ROUTE = 'Check the route, VPN or proxy between Ichor and the cluster.';

const REACH_CONTROL_PLANE = `Ichor can read no control plane. ${CHECK_ROUTE} Then power on at least one control plane, or open its TCP port 50000 to where Ichor runs. If their addresses have changed, correct the endpoints in the directory's talosconfig with talosctl config endpoint, or with the controller spec.endpoints of the TalosCluster.`;

/** Whether no node answers. The cause is then more likely on the way to the cluster than on every node. */
export function isOutOfReach({ machines, endpoints = machines }: Pick<Observation, 'machines' | 'endpoints'>): boolean {
  return endpoints.every(({ talos }) => !talos.known && talos.why === 'unreachable');
}

/**
 * The remedies for an unhealthy node or cluster. Gates report the first symptom, which may be on another node than the
 * cause, so this looks for the cause in the whole observation.
 */
export function forHealth(context: Context, blocker: Blocker): Remedy[] {
  const safe = forCauses(context, blocker).filter((remedy) => isSafe(context, remedy));
  const [causes, byHand] = [downFirst(context, safe), forLostApiServer(context)];
  return [
    ...forUnusableTalosCa(context),
    ...(mayBlameConfig(context) ? [...byHand, ...causes] : [...causes, ...byHand]),
  ];
}

/** The node that a remedy reboots, if any. */
function rebootedBy({ observation }: Context, { action, node }: Remedy): MachineObservation | undefined {
  const reboots = action === 'reboot' || action === 'copy-secrets';
  return reboots ? observation.machines.find(({ name }) => name === node) : undefined;
}

/** Whatever calls for a reboot, it must not cost etcd its quorum or the node its Talos API. */
function isSafe(context: Context, remedy: Remedy): boolean {
  const node = rebootedBy(context, remedy);
  if (node === undefined || !isKnown(node)) return true;
  if (remedy.action === 'reboot' && wouldLoseTalosApi(context, node)) return false;
  return mayAdviseReboot(context, node, isTwoStagesBehind(context, node) || startedTooEarly(context, node));
}

/** Moves the reboot of a stopped etcd member before that of any member that runs. */
function downFirst(context: Context, remedies: readonly Remedy[]): Remedy[] {
  const reboots = (isRunning: boolean) => (remedy: Remedy) => {
    const node = rebootedBy(context, remedy);
    return node?.role === 'controlplane' && runsEtcd(node) === isRunning;
  };
  const first = remedies.findIndex(reboots(true));
  const moved = first < 0 ? [] : remedies.slice(first).filter(reboots(false));
  return remedies.filter((each) => !moved.includes(each)).toSpliced(first, 0, ...moved);
}

function forCauses(context: Context, blocker: Blocker): Remedy[] {
  const etcd = forEtcdDown(context);
  if (context.observation.machines.length === 0) return etcd ? [etcd] : forNoNode(context);
  const strays = forStrayNode(context);
  if (strays.length > 0) return strays;
  const unreadable = context.observation.machines.find((machine) => !isKnown(machine));
  if (unreadable !== undefined) return forUnreadable(context, unreadable);
  const rolledBack: readonly MachineObservation[] = rolledBackInVain(context);
  return [
    ...forReturned(context),
    ...forTwoStagesBehind(context),
    ...forOldEtcd(context),
    ...forStrayMembers(context),
    ...forStaleKubelets(context, blocker),
    ...rolledBack.map((machine) => reboot(context, machine, `${machine.name} is rolled back, but has not recovered. `)),
    etcd ?? generalFix(context, blocker),
    ...(blocker.reason === 'MachineListIncomplete' ? forUnlisted(context) : []),
    ...suspects(context)
      .filter((machine) => !rolledBack.includes(machine) && !(etcd && hasStoppedEtcd(machine)))
      .map((machine) => reboot(context, machine)),
  ];
}

function forNoNode(context: Context): Remedy[] {
  const { listTimedOut, operation, now } = context.observation;
  if (!listTimedOut || hasLasted(operation.status, now, true)) return [fix(REACH_CONTROL_PLANE), restore(context)];
  return [fix(`${REACH_CONTROL_PLANE} The calls timed out, so this host or the network may only be slow.`)];
}

/** A kubelet that renews its Lease but does not correct its Node has a stale view, as after a restore of etcd. */
function forStaleKubelets({ observation }: Context, { reason }: Blocker): Remedy[] {
  const node = observation.machines.find(reportsEarlierBoot);
  if (node === undefined || reason !== 'NodeNotReady') return [];
  const restart = `talosctl service kubelet restart --nodes ${node.address}`;
  return [
    fix(
      `If etcd was restored, restart the kubelet of every worker that kept running, and then kube-proxy, DNS and the CNI. For ${node.name}, run ${restart}.`,
    ),
  ];
}

function forUnreadable(context: Context, machine: MachineObservation): Remedy[] {
  const { name: node, role, talos } = machine;
  const why = talos.known ? undefined : talos.why;
  const without = role === 'worker' ? withoutWorker(context, node) : withoutControlPlane(context, node);
  if (why === 'maintenance') return [configure(context, machine, `${node} is in maintenance mode. Apply`), ...without];
  if (why === 'untrusted') {
    const compare = `${node} and Ichor do not trust each other's certificates. Check that this is the cluster's current bundle, and that no other machine has the address of ${node}.`;
    const unless = context.stage === 'Pending' ? ', and no talosctl rotate-ca was interrupted' : '';
    const wipe = `If ${node} has returned with old secrets${unless}, reset it at its console and apply`;
    const retry = runRepair('Run the repair from the CLI, which also reads nodes on a retired CA.');
    return [
      isRepair(context.observation.operation.spec) ? retry : fix(compare),
      configure(context, machine, wipe),
      ...without,
    ];
  }
  const off = isOutOfReach(context.observation) ? `No node answers. ${CHECK_ROUTE} Then power on` : 'Power on';
  const start = hasTimedOut(talos) ? `${timeoutText(node)} check the route, VPN or proxy. Then power on` : off;
  const description = `${start} ${node}, or open its TCP port 50000 to this host or to a control plane. If it has another address, ${CLAUSES.newAddress.cli}.`;
  const lockedOut = `If ${node} is running and has booted with an old Talos CA or Talos token, it has no Talos API, so no command can repair it. Reset it at its console and apply`;
  return [
    { action: 'power-on', node, description },
    ...lendToken(context, machine),
    ...without,
    ...(role === 'worker' ? [configure(context, machine, lockedOut)] : []),
  ];
}

/** The remedy that gives a wiped node a config. `start` is the beginning of its description, up to the verb. */
function configure(context: Context, { name: node, role }: MachineObservation, start: string): Remedy {
  return context.stage === 'Pending' || isRepair(context.observation.operation.spec)
    ? { action: 'replace', node, description: `${start} a config generated from the current secrets.yaml.` }
    : { action: 'replace', node, description: `${start} a config for the current stage.`, args: joinConfigArgs(role) };
}

function withoutWorker(context: Context, node: string): Remedy[] {
  return [
    exclude(context, node, `Continue without ${node}. If it misses the rotation, it may need a reset to rejoin.`),
    { action: 'remove', node, description: `If ${node} is gone for good, run kubectl delete node ${node}.` },
  ];
}

/**
 * The remedy that temporarily sets a worker's Talos token on the only control plane. A worker that boots while their
 * tokens differ gets no certificate for its Talos API.
 */
function lendToken(context: Context, { name: node, role }: MachineObservation): Remedy[] {
  const [plane, ...others] = controlPlanes(context);
  const targets = context.observation.operation.spec.rotation?.targets;
  const changesToken = targets === undefined || changesTrustdToken(targets);
  const isPossible = context.observation.join !== undefined && changesToken && context.stage === 'Accepting';
  if (role !== 'worker' || plane === undefined || others.length > 0 || !isPossible) return [];
  const description = `If ${node} has rebooted and runs without a Talos API, set its machine.token on ${plane.name} until it answers, then restore the token of ${plane.name}.`;
  return [{ action: 'lend-token', node, controlPlane: plane.name, description }];
}

/**
 * The remedies for a control plane whose config is two stages behind the rotation. The user must update it by hand,
 * because it can make the others unhealthy, and the health gates then stop Ichor from updating it.
 */
function forTwoStagesBehind(context: Context): Remedy[] {
  const planes = controlPlanes(context).filter(isKnown);
  const model = planes.find((machine) => !isTwoStagesBehind(context, machine));
  if (model === undefined) return [];
  return planes
    .filter((machine) => isTwoStagesBehind(context, machine))
    .map(({ name: node }) => ({
      action: 'copy-secrets',
      node,
      controlPlane: model.name,
      description: `${node} is back on old CAs. Copy the secrets from the config of ${model.name} into its config, and reboot it. etcd may lack quorum until it is back.`,
    }));
}

/**
 * Advises a manual reboot of a node whose etcd started with the CAs of two stages ago. That etcd rejects its peers even
 * after the config is updated, and the health gates stop Ichor from rebooting while a member is unhealthy.
 */
function forOldEtcd(context: Context): Remedy[] {
  const planes = controlPlanes(context).filter(isKnown);
  if (!mayReboot(context.targets) || planes.every(hasHealthyEtcd)) return [];
  return planes
    .filter((machine) => startedTooEarly(context, machine))
    .map(({ name: node, address }) => ({
      action: 'reboot',
      node,
      description: `etcd on ${node} started with old CAs and may refuse other members. Reboot ${node} with talosctl reboot --nodes ${address}. etcd may lack quorum until it is back.`,
    }));
}

/** The remedies that remove the etcd members that run on no known control plane. */
function forStrayMembers(context: Context): Remedy[] {
  const planes = controlPlanes(context).filter(isKnown);
  const readings = planes.flatMap(({ talos: { value } }) => (value.etcd?.known ? [value.etcd.value] : []));
  if (readings.length < planes.length || context.observation.machinesIncomplete !== undefined) return [];
  return (readings[0]?.members ?? [])
    .filter(({ id }) => !readings.some(({ memberId }) => memberId === id))
    .map(({ id, name }) => removeControlPlane(context, name || id, `If ${name || id} is not about to finish joining`));
}

/** The nodes that a reboot might fix, most likely first. */
function suspects(context: Context): MachineObservation[] {
  const { machines, operation } = context.observation;
  const isVerifying = context.stage !== 'Pending' && operation.metadata.deletionTimestamp === undefined;
  const found = [
    ...controlPlanes(context).filter((machine) => !runsEtcd(machine)),
    ...controlPlanes(context).filter((machine) => !hasHealthyEtcd(machine)),
    ...machines.filter(({ name }) => name === context.status.etcdRebooting),
    ...machines.filter(({ talos }) => talos.known && talos.value.etcdRestart?.isDue),
    ...controlPlanes(context).filter(({ apiServer }) => apiServer?.known !== true || !apiServer.value.ready),
    ...machines.filter(isKnown).filter((each) => isVerifying && !isBehind(context, each) && unproved(context, each)),
    ...machines.filter(isKnown).filter((each) => !isVerifying && needsBoot(context, each)),
    ...machines.filter(({ node }) => node.known && node.value?.ready === false),
  ];
  return [...new Set(found)].slice(0, MOST_SUSPECTS);
}

const MOST_SUSPECTS = 3;

/**
 * Whether a worker needs a reboot during an abort. Its apid keeps the certificate and CAs that it got from a control
 * plane that has since been rolled back.
 */
function needsBoot(context: Context, node: KnownMachine): boolean {
  const stages = context.observation.machines.filter(isKnown).map((each) => furthestConfig(context, each));
  if (awaitsRestart(context, node) || (issuingNewCa(context, node) && !stages.includes('Issuing'))) return true;
  const trusts = node.talos.value.pki.talosAccepted.some((ca) => ca === context.material.talos?.new.fingerprint);
  return trusts && node.role === 'worker' && stages.every((stage) => stage === 'Before');
}

/** The remedy that reboots a node. */
function reboot(context: Context, machine: MachineObservation, why: string = ''): Remedy {
  const { name: node, address } = machine;
  const cost = rebootCostsQuorum(context, machine) ? ' The Kubernetes API is unavailable until it is back.' : '';
  const description = `${why}Reboot ${node} with talosctl reboot --nodes ${address}, so that its services load their current certificates and keys.${cost}`;
  return { action: 'reboot', node, description };
}

/** The remedies for a control plane that someone else has cordoned. */
export function forCordon(context: Context): Remedy[] {
  return controlPlanes(context)
    .filter(({ node }) => node.known && node.value?.cordoned === true && !node.value.cordonedByUs)
    .map(({ name: node }) => ({
      action: 'uncordon',
      node,
      description: `When the maintenance of ${node} is done, run kubectl uncordon ${node}.`,
    }));
}
