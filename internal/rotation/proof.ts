import type { TargetDescriptor } from './ca/targets/descriptor.ts';
import type { Context, KnownMachine } from './context.ts';
import type { Blocker } from './decision.ts';
import { nothingStaged } from './gates/nothing-staged.ts';
import { UNKNOWN_DIGEST } from './node-disk.ts';
import { CONFIG_STAGES, configStageOf, type MachineObservation } from './observation.ts';
import { type Applied, hasPreviousApiServer, whyNotRestarted } from './restart.ts';
import { anyRestartsApiServer, askTracks } from './track.ts';

/** The state of a node before it was last sent a config in this stage. */
export function appliedTo(context: Context, machine: MachineObservation): Applied | undefined {
  const stage = configStageOf(context.stage);
  return context.status.applied.find((each) => each.machine === machine.name && configStageOf(each.stage) === stage);
}

/**
 * Like `appliedTo`, but `undefined` if the node still has its previous config. An apply that did not happen restarts
 * nothing.
 */
export function lastApply(context: Context, machine: KnownMachine): Applied | undefined {
  const applied = appliedTo(context, machine);
  return applied?.configDigest === machine.talos.value.configDigest ? undefined : applied;
}

/** Whether the node is still in the boot in which it got this stage's CAs. */
export function awaitsReboot(context: Context, machine: KnownMachine): boolean {
  const applied = appliedTo(context, machine);
  return applied?.bootID === machine.talos.value.bootId && applied.rebooted !== true;
}

/** Whether the node has rebooted since it got this stage's CAs. */
export function hasRebooted(context: Context, machine: KnownMachine): boolean {
  return appliedTo(context, machine) !== undefined && !awaitsReboot(context, machine);
}

/** Whether the node came back two stages behind and has not rebooted since its update. Its etcd has the old trust list. */
export function startedTooEarly(context: Context, machine: KnownMachine): boolean {
  // No node can be two stages behind Accepting. Earlier releases also stored the flag there for one that was broken.
  const isPossible = context.observation.repair !== undefined || configStageOf(context.stage) !== 'Accepting';
  return isPossible && appliedTo(context, machine)?.leftBehind === true && awaitsReboot(context, machine);
}

/** The mismatch, if Talos has rendered other secrets on a node than the operation expects. */
export function unrendered(context: Context, machine: KnownMachine): string | undefined {
  return askTracks(context, (track) => track.unrendered(context, machine));
}

/**
 * Why a node with the current config is not verified yet. Talos must have saved and rendered the config, and where it
 * restarts the kubelet or kube-apiserver, a new one must be healthy.
 */
export function unproved(context: Context, machine: KnownMachine): Blocker | undefined {
  const { kubelet, configDigest } = machine.talos.value;
  // A repair ignores a staged config on a node that it has not changed.
  const isUntouched = context.observation.repair !== undefined && appliedTo(context, machine) === undefined;
  const keptDigest = isUntouched ? undefined : machine.talos.value.keptDigest;
  if (keptDigest === UNKNOWN_DIGEST) return nothingStaged(context);
  // Talos confirms an apply before it saves the config. If STATE is full, the next boot would use the previous config.
  if (keptDigest !== undefined && keptDigest !== configDigest) {
    return proving(machine, 'its running config is not saved to disk');
  }
  const found = unrendered(context, machine);
  if (found !== undefined) return proving(machine, found);
  if (!kubelet.running || !kubelet.healthy) return proving(machine, 'its kubelet is not running and healthy');
  const before = lastApply(context, machine);
  // A kubelet reads its CAs when it starts, and Talos renders them a moment before it stops the old one.
  if (isSameKubelet(machine, before))
    return proving(
      machine,
      `its kubelet is still the one that started at ${before?.kubeletStartedAt}; expected a new one`,
    );
  if (machine.talos.value.lacksServingCertificate) return servingCertificatePending(context, machine);
  const restart = whyNotRestarted(context, machine, before);
  if (restart !== undefined) return { ...proving(machine, restart), subject: { component: 'kube-apiserver' } };
  const problem = askTracks(context, (track) => track.unloaded?.(context, machine));
  return problem === undefined ? undefined : proving(machine, problem);
}

/**
 * The blocker for a kubelet without a serving certificate, naming its CSR. Logs, exec and metrics fail on such a node,
 * so the rollout must not continue to the next one.
 */
function servingCertificatePending({ observation }: Context, { name, talos }: KnownMachine): Blocker {
  const reading = observation.kubernetes.servingRequests;
  // Consider only the CSRs since the kubelet started. Each kubelet process makes its own, and approving an earlier one
  // has no effect.
  const since = (talos.value.kubelet.startedAt ?? 0) - 1_000;
  const request = reading?.known
    ? reading.value.findLast(({ node, createdAt }) => node === name && createdAt >= since)
    : undefined;
  const found = request === undefined ? '' : `; CSR ${request.name} is ${request.state}`;
  const message = `${name}: the kubelet has no serving certificate from the new CA${found}`;
  return { reason: 'KubeletCertificatePending', message, subject: { node: name } };
}

function isSameKubelet(machine: KnownMachine, before: Applied | undefined): boolean {
  const { bootId, kubelet } = machine.talos.value;
  if (before?.kubeletStartedAt === undefined || kubelet.startedAt === undefined) return false;
  return before.bootID === bootId && Date.parse(before.kubeletStartedAt) === Math.floor(kubelet.startedAt);
}

/** What the node has for one CA in place of this stage's certificates, or `undefined` if they are right. */
export function foundInstead(context: Context, machine: KnownMachine, target: TargetDescriptor): string | undefined {
  const stage = provedAt(context, machine, target);
  const material = context.material[target.name];
  if (stage === 'Before' || material === undefined) return undefined;
  if (target.concerns === 'controlplane' && machine.role === 'worker') return undefined;
  const isAhead = stage !== configStageOf(context.stage);
  return target.prove({ pki: machine.talos.value.pki, role: machine.role, stage, material, isAhead });
}

/** The operation's stage, or the node's own if that is later, as it is after an older status was restored. */
function provedAt(context: Context, machine: KnownMachine, target: TargetDescriptor): (typeof CONFIG_STAGES)[number] {
  const wanted = configStageOf(context.stage);
  const standing = machine.talos.value.standing[target.name];
  return CONFIG_STAGES.findLast((stage) => stage === wanted || stage === standing.stage) ?? wanted;
}

/**
 * Why a control plane cannot be changed now. Exactly one kube-apiserver must be running. A second one would not have
 * loaded the change, and could later be mistaken for the new one.
 */
export function apiServerUnclear(context: Context, machine: KnownMachine): Blocker | undefined {
  const { apiServers } = machine.talos.value;
  if (apiServers === undefined || !anyRestartsApiServer(context)) return undefined;
  // Allow no kube-apiserver on a node that needs its next config to recover: it may be unable to start one until then.
  if (apiServers.length === 1 || (apiServers.length === 0 && context.cutOff?.has(machine.name))) return undefined;
  return {
    reason: 'ApiServerNotReady',
    message: `${machine.name}: ${apiServers.length === 0 ? 'no kube-apiserver is running' : `${apiServers.length} kube-apiservers are running`}; expected exactly one before applying the config`,
    machines: [machine.name],
  };
}

/** Whether the node still runs the kubelet or the API server that its last apply should have replaced. */
export function awaitsRestart(context: Context, machine: KnownMachine): boolean {
  const applied = lastApply(context, machine);
  return applied !== undefined && (isSameKubelet(machine, applied) || hasPreviousApiServer(machine, applied));
}

function proving(machine: MachineObservation, found: string): Blocker {
  return { reason: 'ProvingMachine', message: `${machine.name}: ${found}`, machines: [machine.name] };
}
