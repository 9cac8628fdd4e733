import {
  HANDOFF_ANNOTATION,
  handoffToken,
  isAtLeast,
  resumeArgs,
  type TalosOperation,
} from '../../../api/v1alpha1/index.ts';
import { type RunOutcome, unreleasedText } from '../../operations/run.ts';
import { hasHandoff } from '../../rotation/owner-steps/before-switch.ts';
import { isBlocked } from '../../rotation/queue.ts';
import { commandFor, type OpenedTarget, type Suggesting } from '../open-target.ts';
import { storeCommandFor } from './suggest.ts';

/** What becomes of an operation whose command was ended by Ctrl-C or `--timeout`. */
export function detachedText(invocation: Suggesting, cluster: OpenedTarget, outcome: RunOutcome): string {
  if (cluster.kind === 'directory') return `${stoppedText(outcome)} Run the same command to resume.`;
  const { operation } = outcome;
  const run = (words: string): string => `run: ${commandFor(invocation, cluster, words)}`;
  if (operation && (operation.spec.paused || isBlocked(operation)))
    return `Detached. The operation is ${operation.spec.paused ? 'paused' : 'blocked'}. To see what it needs, ${run('operation explain')}`;
  if (operation && needsAcknowledgement(operation))
    return `Detached. The controller stops at the hand-off. To complete it, ${run('cluster credentials --acknowledge')}`;
  if (operation?.spec.keyRotation?.awaitApproval && isBeforeSwitch(operation))
    return `Detached. The controller stops before it uses the new keys. To approve them, ${run(`${resumeArgs(operation.spec).join(' ')} --approve`)}`;
  return `Detached. The controller continues. To check on it, run: ${storeCommandFor(invocation, cluster, 'operation get')}`;
}

function stoppedText({ operation }: RunOutcome): string {
  const node = operation?.status.caRotation.etcdRebooting;
  const unverified = node === undefined ? '' : `, before the reboot of ${node} was verified`;
  return unreleasedText(operation) ?? `Stopped safely${unverified}.`;
}

function needsAcknowledgement(operation: TalosOperation): boolean {
  const token = operation.metadata.annotations[HANDOFF_ANNOTATION];
  const isAcknowledged = token !== undefined && token === handoffToken(operation.status.caRotation);
  return hasHandoff(operation) && isBeforeSwitch(operation) && !isAcknowledged;
}

function isBeforeSwitch({ metadata, status }: TalosOperation): boolean {
  return metadata.deletionTimestamp === undefined && !isAtLeast(status.stage, 'Issuing');
}
