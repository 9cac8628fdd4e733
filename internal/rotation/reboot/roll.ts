import { caImpact } from '../ca/behind.ts';
import { type Context, controlPlanes, firstOf, isKnown, isLeader, type KnownMachine, timestamp } from '../context.ts';
import { act, type Decision, type Effect, updateStatus } from '../decision.ts';
import { stalled } from '../drain/attempts.ts';
import { controllersLead, cordon } from '../drain/cordon.ts';
import { drain } from '../drain/drain.ts';
import { drainCanEnd } from '../drain/obstacles.ts';
import { drainsNodes } from '../drain/policy.ts';
import { releaseUnneeded } from '../drain/release.ts';
import { BEFORE_REBOOT } from '../gates/index.ts';
import { hold } from '../hold.ts';
import { remember } from '../pass.ts';
import { appliedTo, awaitsReboot, startedTooEarly } from '../proof.ts';
import { bootChangeFor, withoutCutOff } from '../track.ts';
import { holdsVirtualIp } from '../virtual-ip.ts';
import { clearance } from './clearance.ts';
import { evacuate } from './evacuation.ts';
import { gatherEvidence, loadsByReboot, whyNotSpared } from './evidence.ts';
import { guestSeconds } from './guests.ts';
import { rebootNeedOf } from './need.ts';
import { lastRebootUndone, withReadiness } from './readiness.ts';

/**
 * Reboots nodes one at a time: evacuate, cordon, drain, give up leadership, record the reboot in the status, reboot.
 * Control planes need it to load the stage's etcd certificates, unless `loadsByReboot` spares them. Any node
 * may need it for a secret that Talos loads only at boot, and one reboot serves both.
 */
export function roll(context: Context): Decision | undefined {
  return gatherEvidence(context) ?? rebootNext(context);
}

/** Takes the next step towards a reboot. A drained node that needs none is released first. */
function rebootNext(context: Context): Decision | undefined {
  const machines = context.observation.machines.filter(isKnown).filter((machine) => loadsByReboot(context, machine));
  const unmarked = machines.find((machine) => appliedTo(context, machine) === undefined);
  if (unmarked !== undefined) return markUnmarked(context, unmarked);
  const waiting = context.observation.machines
    .filter(isKnown)
    .filter(
      (machine) => (machines.includes(machine) && awaitsReboot(context, machine)) || bootChangeFor(context, machine),
    );
  const released = releaseUnneeded(context, waiting);
  if (released !== undefined) return released;
  const { etcdDraining, evacuation, drainStall } = context.status;
  const next =
    // Only one node is cordoned at a time.
    waiting.find((machine) => machine.name === etcdDraining) ??
    waiting.find((machine) => bootChangeFor(context, machine)?.isDown) ??
    // An etcd that started with outdated CAs refuses some members, so rebooting another node first would lose quorum.
    waiting.find((machine) => machines.includes(machine) && startedTooEarly(context, machine)) ??
    waiting.find((machine) => machine.name === (evacuation ?? drainStall)?.machine) ??
    // Workers reboot while the remaining control planes still accept their old token.
    waiting.find((machine) => machine.role === 'worker') ??
    // The etcd leader reboots last, so that the reboots cause only one election.
    waiting.find((machine) => !isLeader(machine) && !holdsVirtualIp(machine)) ??
    waiting.find((machine) => !isLeader(machine)) ??
    waiting[0];
  if (next === undefined) return lastRebootUndone(context);
  const change = bootChangeFor(context, next);
  const gated = change?.isDown ? withoutCutOff(context) : context;
  const blocker = change?.blocker ?? firstOf(BEFORE_REBOOT, { ...gated, rebooted: next.name });
  if (blocker !== undefined) return hold(context, blocker);
  const stall = stalled(context, next.name);
  if (stall !== undefined) return stall;
  const step = prepare(context, next) ?? reboot(context, next);
  // A node that is down until it reboots may be the reason why storage and workloads are unhealthy.
  return change?.isDown ? step : (clearance(context, next) ?? withReadiness(context, step));
}

/**
 * Records the boot ID of a node that has this stage's config but no recorded apply, so that it is rebooted. It is
 * unknown when the node got the config, so only another boot proves that etcd has loaded it.
 */
function markUnmarked(context: Context, machine: KnownMachine): Decision {
  const message = `${machine.name} has the config for this stage, but no reboot is recorded; it ${rebootNeedOf(context, machine) === 'certain' ? 'will' : 'may'} be rebooted`;
  const impact = { ...caImpact(context, machine), restartsApiServer: false };
  const applied = remember(context, context.status.applied, machine, impact);
  return updateStatus('RollingControlPlanes', message, { applied });
}

function prepare(context: Context, machine: KnownMachine): Decision | undefined {
  const { name } = machine;
  // Run the hook that moves storage off the node before draining it, even if someone else cordoned the node.
  const storage = evacuate(context, name);
  if (storage !== undefined) return storage;
  // Without a drain, skip the cordon too. It would keep an in-cluster controller from being scheduled after the reboot.
  if (!drainsNodes(context.observation)) return forfeit(context, machine);
  const isDown = bootChangeFor(context, machine)?.isDown === true;
  // This follows the hook, which may lift a budget.
  const harmful = isDown ? undefined : (drainCanEnd(context, name) ?? controllersLead(context));
  const first = harmful ?? cordon(context, machine);
  if (first !== undefined) return first;
  // Skip the drain of a node that is down until it reboots, because pods never leave a node that is not Ready.
  const isStranded = isDown && !(machine.node.known && machine.node.value?.ready);
  return (isStranded ? undefined : drain(context, name)) ?? forfeit(context, machine);
}

/** Transfers etcd leadership away from the node. One try is enough, because etcd also does so when it stops. */
function forfeit(context: Context, machine: KnownMachine): Decision | undefined {
  const { name } = machine;
  const isAlone = controlPlanes(context).length === 1;
  if (!isLeader(machine) || isAlone || context.status.etcdForfeited === name) return undefined;
  const message = `${name} is the etcd leader; transferring leadership before its reboot`;
  return act({ kind: 'forfeit-leadership', machine: name }, 'RebootingEtcd', message, {
    mark: { etcdForfeited: name },
  });
}

/** The action that reboots a node, with the change that it needs a reboot for. */
export function rebootEffect(context: Context, machine: KnownMachine): Effect {
  const staged = bootChangeFor(context, machine)?.part;
  return { kind: 'reboot', machine: machine.name, ...(staged && { staged }) };
}

function reboot(context: Context, machine: KnownMachine): Decision {
  const change = bootChangeFor(context, machine);
  const why = change
    ? `to load ${change.what}`
    : `so that etcd and kube-apiserver load the certificates for ${context.stage}${whyNotSpared(context, machine)}`;
  const mark = {
    ...change?.mark,
    etcdRebooting: machine.name,
    etcdRebootBootID: machine.talos.value.bootId,
    etcdRestartedAt: timestamp(context),
    etcdRebootSince: timestamp(context),
    ...(guestSeconds(machine) > 0 && { guestStopSeconds: guestSeconds(machine) }),
  };
  return act(rebootEffect(context, machine), 'RebootingEtcd', `${machine.name}: rebooting ${why}`, { mark });
}
