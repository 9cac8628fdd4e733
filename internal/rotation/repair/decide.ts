import type { CaTarget } from '../../../api/v1alpha1/index.ts';
import { descriptorsOf } from '../ca/targets/index.ts';
import { CUTS_OFF, READ_AT_START, RESTARTS_NOTHING } from '../ca/targets/repair.ts';
import { isKnown, type KnownMachine } from '../context.ts';
import { apiServersReady } from '../gates/api-servers-ready.ts';
import { etcdIsWhole } from '../gates/etcd-is-whole.ts';
import { BEFORE_CHANGE } from '../gates/index.ts';
import { nothingStaged } from '../gates/nothing-staged.ts';
import { needingReboot, revokedOn, usesRevoked, whyUnrepairable } from './drift.ts';
import { isQuietSince, waitForGates } from './gates.ts';
import { awaitJoinReadings, revokeBootstrapTokens, staleJoinOn } from './join.ts';
import type { RepairDecision, RepairInput, SentConfig } from './model.ts';
import { continueReboot, isServing, startReboot } from './reboot.ts';

/**
 * The next step in bringing nodes back to the bundle. Nodes that a revoked CA has cut off come first, because the
 * cluster cannot be healthy without them. Every other change waits for a healthy cluster, one node at a time.
 */
export function decideRepair(input: RepairInput): RepairDecision {
  const problem = whyUnrepairable(input);
  if (problem !== undefined) return { kind: 'refuse', message: problem };
  return (
    awaitJoinReadings(input) ??
    awaitSent(input) ??
    continueReboot(input) ??
    reconnect(input) ??
    verifySent(input) ??
    startReboot(input) ??
    waitForGates(input, BEFORE_CHANGE) ??
    removeAccepted(input) ??
    revokeBootstrapTokens(input) ??
    resetAuthentication(input) ?? { kind: 'done' }
  );
}

function sentConfigs({ observation, record }: RepairInput): [KnownMachine, SentConfig][] {
  return observation.machines.filter(isKnown).flatMap((machine) => {
    const sent = record.sent[machine.talos.value.bootId];
    return sent === undefined ? [] : [[machine, sent]];
  });
}

/** Nothing else is sent until the last config has taken effect, or no longer can. */
function awaitSent(input: RepairInput): RepairDecision | undefined {
  for (const [machine, sent] of sentConfigs(input)) {
    const isPending =
      revokedOn(input, machine).some(({ target }) => sent.targets.includes(target)) ||
      staleJoinOn(input, machine).some((target) => sent.join?.includes(target));
    if (!isPending) continue;
    if (isQuietSince(input, sent.at)) return forget(input, machine, 'the config was not applied');
    return { kind: 'wait', message: `${machine.name} has not loaded the new config yet` };
  }
  return undefined;
}

function reconnect(input: RepairInput): RepairDecision | undefined {
  const { machines, machinesIncomplete } = input.observation;
  const known = machines.filter(isKnown);
  const machine = known.find((each) => usesRevoked(input, each, [...CUTS_OFF, ...RESTARTS_NOTHING]));
  if (machine === undefined) return undefined;
  if (!usesRevoked(input, machine, CUTS_OFF)) return restore(input, machine, RESTARTS_NOTHING);
  const affected = [
    ...known.filter((each) => usesRevoked(input, each, CUTS_OFF)),
    ...sentConfigs(input).map(([each]) => each),
  ];
  const leftBehind = new Set(affected.map(({ name }) => name));
  const planes = machines.filter(({ role }) => role === 'controlplane');
  // If the other control planes are no majority, they cannot become healthy before this repair.
  const canBeHealthy = planes.filter(({ name }) => !leftBehind.has(name)).length * 2 > planes.length;
  const gates = canBeHealthy && machinesIncomplete === undefined ? [etcdIsWhole, apiServersReady] : [];
  return waitForGates(input, gates, { leftBehind }) ?? restore(input, machine);
}

function verifySent(input: RepairInput): RepairDecision | undefined {
  const [first] = sentConfigs(input);
  if (first === undefined) return undefined;
  const [machine, sent] = first;
  if (sent.mayNeedReboot && !isServing(machine) && isQuietSince(input, sent.at)) {
    const rebootRequired = [...input.record.rebootRequired, machine.talos.value.bootId];
    return forget({ ...input, record: { ...input.record, rebootRequired } }, machine, 'needs a reboot to rejoin etcd');
  }
  const missing = whyUnverified(machine, sent);
  if (missing !== undefined) return { kind: 'wait', message: `${machine.name}: ${missing}` };
  return forget(input, machine, 'verified the new config');
}

function whyUnverified(machine: KnownMachine, sent: SentConfig): string | undefined {
  const { configDigest, keptDigest = configDigest, kubelet, apiServers = [] } = machine.talos.value;
  if (keptDigest !== configDigest) return 'the config is not saved yet';
  if (!kubelet.healthy) return 'the kubelet is not healthy';
  if (apiServers.some((id) => sent.apiServers.includes(id))) return 'kube-apiserver has not restarted yet';
  return machine.role === 'worker' || isServing(machine) ? undefined : 'etcd or kube-apiserver is not ready';
}

function removeAccepted(input: RepairInput): RepairDecision | undefined {
  const machine = input.observation.machines
    .filter(isKnown)
    .find((each) => revokedOn(input, each).length + staleJoinOn(input, each).length > 0);
  return machine && restore(input, machine);
}

/** API servers add their CAs to this ConfigMap and never remove one. They recreate it after it is deleted. */
function resetAuthentication({ observation, revoked }: RepairInput): RepairDecision | undefined {
  const { authentication } = observation.kubernetes;
  const name = 'the ConfigMap kube-system/extension-apiserver-authentication';
  if (authentication?.known !== true || !authentication.value.present)
    return { kind: 'wait', message: `cannot read ${name}` };
  const { uid, client, requestheader } = authentication.value;
  if (![...client, ...requestheader].some((ca) => revoked.has(ca))) return undefined;
  return { kind: 'act', message: `resetting ${name}`, effect: { kind: 'reset-authentication', uid } };
}

function restore(input: RepairInput, machine: KnownMachine, only?: readonly CaTarget[]): RepairDecision {
  const { record, observation } = input;
  const { bootId, apiServers = [], unfit } = machine.talos.value;
  if (unfit !== undefined)
    return { kind: 'refuse', message: `the config of ${machine.name} cannot be changed: ${unfit}` };
  const targets = only ?? [...new Set(revokedOn(input, machine).map(({ target }) => target))];
  // A worker needs the current Talos token to get a certificate. The bootstrap token restarts the kubelet.
  const join = staleJoinOn(input, machine).filter((target) => only === undefined || target !== 'bootstrap-token');
  const tokenId = join.includes('bootstrap-token') ? input.join.get(machine.name)?.bootstrapTokenId : undefined;
  const staleTokenIds = tokenId ? [...new Set([...(record.staleTokenIds ?? []), tokenId])] : record.staleTokenIds;
  const mayNeedReboot = usesRevoked(input, machine, READ_AT_START);
  // A kubelet that was cut off may never have replaced the kube-apiserver, which then already has the right files.
  const restarts =
    (join.includes('bootstrap-token') || descriptorsOf(targets).some((each) => each.restartsApiServer)) &&
    !usesRevoked(input, machine, CUTS_OFF);
  const sent = { at: observation.now, targets, join, apiServers: restarts ? apiServers : [], mayNeedReboot };
  const rebootRequired = [
    ...new Set([...record.rebootRequired, ...(needingReboot(input).includes(machine) ? [bootId] : [])]),
  ];
  return (
    waitForGates(input, [nothingStaged]) ?? {
      kind: 'act',
      message: `applying the config to ${machine.name} (${[...targets, ...join].join(', ')})`,
      effect: { kind: 'restore-config', machine: machine.name, targets, join },
      record: { ...record, rebootRequired, staleTokenIds, sent: { ...record.sent, [bootId]: sent } },
    }
  );
}

function forget({ record }: RepairInput, { name, talos }: KnownMachine, outcome: string): RepairDecision {
  const { [talos.value.bootId]: _over, ...sent } = record.sent;
  return { kind: 'act', message: `${name}: ${outcome}`, record: { ...record, sent } };
}
