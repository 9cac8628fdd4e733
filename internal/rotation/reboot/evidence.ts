import {
  type Context,
  controlPlanes,
  elapsedSince,
  firstOf,
  hasHealthyEtcd,
  isKnown,
  type KnownMachine,
} from '../context.ts';
import { type Decision, updateStatus, waitFor } from '../decision.ts';
import { BEFORE_CHANGE } from '../gates/index.ts';
import { sinceLastChange } from '../hold.ts';
import { configStageOf, type MachineObservation } from '../observation.ts';
import { appliedTo, awaitsReboot, startedTooEarly } from '../proof.ts';
import { isServing } from '../restart.ts';
import { certaintyOf, rebootNeedOf } from './need.ts';

// The evidence that spares a control plane its reboot. Missing evidence means a reboot.

/** How long Ichor retries a probe that cannot connect before it falls back to rebooting. */
const PROBE_PATIENCE_MS = 30_000;

/** Whether only a reboot loads this stage's CAs on the node. It may have had that reboot already. */
export function loadsByReboot(context: Context, machine: MachineObservation): boolean {
  const need = rebootNeedOf(context, machine);
  if (need !== 'unless-verified') return need === 'certain';
  // A node that came back two stages behind started everything with CAs that the others had left.
  if (isKnown(machine) && startedTooEarly(context, machine)) return true;
  return isIssuing(context) ? !servesNewLeaf(context, machine) : appliedTo(context, machine)?.spared !== true;
}

/** Records the evidence that spares control planes their reboot, and waits a limited time for what is missing. */
export function gatherEvidence(context: Context): Decision | undefined {
  const planes = controlPlanes(context).filter((machine) => rebootNeedOf(context, machine) === 'unless-verified');
  return isIssuing(context) ? awaitNewLeaves(context, planes) : spareRestarted(context, planes.filter(isKnown));
}

function isIssuing({ stage }: Context): boolean {
  return configStageOf(stage) === 'Issuing';
}

function awaitNewLeaves(context: Context, planes: readonly MachineObservation[]): Decision | undefined {
  const first = planes.find((machine) => !servesNewLeaf(context, machine));
  if (first === undefined || sinceLastChange(context) >= PROBE_PATIENCE_MS || context.status.etcdDraining !== undefined)
    return undefined;
  return waitFor({
    reason: 'ProvingMachine',
    awaits: `waiting for etcd on ${first.name} to serve its new certificate`,
    message: `${first.name}: waiting for etcd to serve a certificate from the new CA on 2379 and 2380`,
    machines: [first.name],
  });
}

function servesNewLeaf({ material }: Context, { etcdServed }: MachineObservation): boolean {
  const expected = material.etcd?.new.fingerprint;
  return etcdServed?.known === true && etcdServed.value.client === expected && etcdServed.value.peer === expected;
}

function spareRestarted(context: Context, planes: readonly KnownMachine[]): Decision | undefined {
  const { status, settings } = context;
  const open = planes.filter(
    (machine) =>
      awaitsReboot(context, machine) && !startedTooEarly(context, machine) && loadsByReboot(context, machine),
  );
  const names = open.filter((machine) => missingEvidence(context, machine) === undefined).map(({ name }) => name);
  if (names.length > 0) {
    // The verdict is stored, so that a later probe that fails cannot bring the reboot back.
    const message = `${names.join(', ')}: etcd and kube-apiserver have restarted with the CAs for ${context.stage}; no reboot is needed`;
    return updateStatus('RollingControlPlanes', message, {
      applied: status.applied.map((each) => (names.includes(each.machine) ? { ...each, spared: true } : each)),
      etcdRestarted: [...new Set([...status.etcdRestarted, ...names])],
    });
  }
  const late = open.find((machine) => elapsedSince(context, appliedTo(context, machine)?.appliedAt) < settings.graceMs);
  // In an unhealthy cluster, the gates before the reboot wait instead, and name the fault.
  if (late === undefined || (status.etcdDraining ?? status.evacuation ?? firstOf(BEFORE_CHANGE, context)))
    return undefined;
  const message = `${late.name} will reboot unless this passes: ${missingEvidence(context, late)}`;
  return waitFor({ reason: 'RollingControlPlanes', message, machines: [late.name] });
}

/** For a reboot that evidence could have spared, a clause that says why it happens. */
export function whyNotSpared(context: Context, machine: KnownMachine): string {
  if (certaintyOf(context, machine) !== undefined) return '';
  if (startedTooEarly(context, machine)) return ' (it came back two stages behind)';
  if (!isIssuing(context)) return ` (${missingEvidence(context, machine)})`;
  const { etcdServed } = machine;
  return ` (${etcdServed?.known === false ? etcdServed.message : 'etcd does not serve its new certificate'})`;
}

/** Why Talos's own restart of etcd and kube-apiserver does not replace the node's reboot. `undefined` if it does. */
function missingEvidence({ stage }: Context, machine: KnownMachine): string | undefined {
  const { standing, etcdRestart, etcdService, apiServers } = machine.talos.value;
  if (standing.etcd.stage !== configStageOf(stage) || etcdRestart?.isConfirmed !== true)
    return "Talos does not report this stage's etcd CAs";
  if (!hasHealthyEtcd(machine)) return 'etcd is not healthy';
  if (apiServers?.length !== 1 || !isServing(machine)) return 'kube-apiserver is not ready';
  if (machine.etcdLoaded?.known !== true) return machine.etcdLoaded?.message ?? 'etcd has not been probed';
  const { casAt, apiServerFilesAt, apiServerStartedAt, newCa, oldCa } = machine.etcdLoaded.value;
  // A restart of etcd's container would leave Talos's own health check with the previous CAs.
  if (!isAfter(etcdService?.startedAt, casAt)) return 'the etcd service has not restarted since it got its CAs';
  if (!isAfter(apiServerStartedAt, casAt) || !isAfter(apiServerStartedAt, apiServerFilesAt))
    return 'kube-apiserver has not restarted since it got its files';
  if (newCa !== 'accepted') return 'etcd refuses a certificate of the new CA';
  return standing.etcd.stage === 'Dropping' && oldCa !== 'refused' ? 'etcd does not refuse the old CA' : undefined;
}

/** Whether both times are known, and in this order. Talos gives 0 for a time that it lacks. */
function isAfter(later: number | undefined, earlier: number | undefined): boolean {
  return later !== undefined && earlier !== undefined && earlier > 0 && later > earlier;
}
