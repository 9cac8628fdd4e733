import { type Context, timestamp } from '../context.ts';
import { act, blockedBy, type Decision, updateStatus } from '../decision.ts';
import type { MachineObservation } from '../observation.ts';
import { workloadNames } from '../workloads/names.ts';
import { isOutOfAttempts, withAttempt } from './attempts.ts';
import { podsLeft } from './progress.ts';
import { hasCordoned, NOT_DRAINING, stopDrain } from './release.ts';
import { keptOutByOwner } from './ways.ts';
import { skipping } from './workloads.ts';

/** Begins a drain: cordons the node unless someone else has, and counts the attempt. */
export function cordon(context: Context, { name, node }: MachineObservation): Decision | undefined {
  const { status } = context;
  const { operation, reboot } = context.observation;
  const isOpen = node.known && node.value?.cordoned === false;
  const hasBegun = status.etcdDraining === name && status.drainStartedAt !== undefined;
  if (hasBegun && !isOpen) return undefined;
  // A request that failed, or that a kill cut short, is repeated within the same attempt.
  const isRetry = hasBegun && !hasCordoned(status);
  if (!isRetry && isOutOfAttempts(operation, name)) return stopDrain(context, name, 'someone else uncordoned it');
  const mark = {
    ...NOT_DRAINING,
    ...(!isRetry && withAttempt(operation, name)),
    etcdForfeited: status.etcdForfeited,
    etcdDraining: name,
    drainStartedAt: timestamp(context),
    ...(reboot?.workloads?.known && { drainPodsLeft: podsLeft(reboot.workloads.value.pods) }),
  };
  const after = { drainProgressAt: timestamp(context) };
  if (!isOpen)
    return updateStatus('DrainingControlPlane', `${name}: already cordoned; draining it`, { ...mark, ...after });
  const message = `${name}: cordoning it before its reboot`;
  return act({ kind: 'cordon', machine: name }, 'CordoningControlPlane', message, { mark, after });
}

/** Blocks while someone else's cordon, which Ichor never removes, would keep evicted pods down after the reboot. */
export function tiedPodsCanReturn(context: Context, node: string): Decision | undefined {
  const reading = context.observation.reboot?.workloads;
  const pods = keptOutByOwner(context.observation, reading?.known ? reading.value.pods : []);
  if (pods.length === 0) return undefined;
  return blockedBy({
    reason: 'ControlPlaneCordoned',
    message: `${node} was cordoned outside this rotation, so these workloads could not return after its drain: ${workloadNames(pods.map(({ owner }) => owner))}`,
    remedies: [
      { action: 'uncordon', node, description: `Run kubectl uncordon ${node}.` },
      skipping(context, 'Reboot anyway. These workloads stay down until you uncordon the node.', pods),
    ],
  });
}
