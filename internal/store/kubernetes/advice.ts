import {
  API_VERSION,
  HANDOFF_ANNOTATION,
  handoffToken,
  intentOf,
  type NextStep,
  type OperationStatus,
  type Remedy,
} from '../../../api/v1alpha1/index.ts';
import { shellQuote } from '../../../pkg/files/index.ts';
import { reportsNoWayBack, type WithConditions } from '../../rotation/ca/way-back.ts';
import { downAtHandOff } from '../../rotation/owner-steps/before-switch.ts';
import { type OwnerStep, workloadStepLines } from '../../rotation/owner-steps/step.ts';
import { commandLine, commandsOf, kubectl } from '../command-line.ts';
import type { ObjectName } from './objects.ts';

type AdvisedStatus = Pick<OperationStatus, 'reason' | 'message' | 'remedies' | 'caRotation' | 'subject'> &
  WithConditions;

/** The options with which an ichor command selects a TalosCluster. */
export function clusterSelection({ namespace, name }: ObjectName): string[] {
  return ['-n', namespace, '--cluster', name];
}

/** The commands that each carry out a remedy on an operation of the controller. */
export function controllerCommands(cluster: ObjectName, name: string, remedy: Remedy): string[] {
  return commandsOf(remedy, clusterSelection(cluster), { namespace: cluster.namespace, name });
}

/** The commands that each carry out the next step of a TalosCluster. */
export function nextStepCommands(cluster: ObjectName, step: NextStep): string[] {
  if (step.operation !== undefined) return controllerCommands(cluster, step.operation, step);
  const [ichor, spec] = [commandsOf(step, clusterSelection(cluster)), step.args && specOf(step)];
  if (spec === undefined) return ichor;
  const manifest = JSON.stringify({
    apiVersion: API_VERSION,
    kind: 'TalosOperation',
    metadata: { generateName: `${cluster.name.slice(0, 36)}-${spec.type}-` },
    spec: { clusterRef: { name: cluster.name }, ...spec },
  });
  return [...ichor, `echo ${shellQuote(manifest)} | kubectl -n ${shellQuote(cluster.namespace)} create -f -`];
}

/**
 * The TalosOperation spec for a recommended next step. `undefined` if a manifest cannot express the step, as when it
 * names a local file or trusts a retired CA.
 */
function specOf(step: NextStep): { type: string; [field: string]: unknown } | undefined {
  const { rotation, excludeNodes } = step;
  if (rotation !== undefined) {
    const { to } = rotation;
    if (to !== undefined && to.secretRef === undefined) return undefined;
    const source = to && { secretRef: to.secretRef, fingerprint: to.fingerprint };
    return { type: 'rotation', rotation: { ...rotation, to: source }, excludeNodes };
  }
  const intent = intentOf(step);
  if (intent?.kind !== 'repair' || intent.trustRetiredCa) return undefined;
  const nodes = intent.approveNodes?.map((name) => ({ name }));
  return { type: 'repair', repair: nodes && { nodes }, excludeNodes: intent.excludeNodes };
}

/** The kubectl command that acknowledges a hand-off. It issues no credentials. */
export function kubectlAcknowledge({ namespace }: ObjectName, name: string, { caRotation }: AdvisedStatus): string {
  return kubectl({ namespace, name }, 'annotate', '--overwrite', `${HANDOFF_ANNOTATION}=${handoffToken(caRotation)}`);
}

/** How many workloads the advice names. */
const NAMED_WORKLOADS = 20;

function stepLines(cluster: ObjectName, title: string, steps: readonly OwnerStep[]): string[] {
  const ichor = (words: string): string => commandLine(words.split(' '), clusterSelection(cluster));
  const lines = steps.map((step) =>
    [
      `- ${step.topic === 'leak' ? 'Only you can change: ' : ''}${step.text}${step.command ? ':' : ''}`,
      ...(step.command ? [ichor(step.command)] : []),
      // The other kubectl commands of the advice are for the management cluster.
      ...(step.workloads ? [`# With the kubeconfig of ${cluster.name}:`] : []),
      ...workloadStepLines(step, ichor('cluster status'), NAMED_WORKLOADS),
    ].join('\n     '),
  );
  return lines.length > 0 ? [title, ...lines] : [];
}

/** The text of `status.advice` after a rotation. */
export function closingAdvice(cluster: ObjectName, steps: readonly OwnerStep[]): string | undefined {
  return stepLines(cluster, 'Completed. Next steps:', steps).join('\n') || undefined;
}

/** The text of `status.advice` until then. Each command has a line of its own, so that it can be pasted. */
export function statusAdvice(
  cluster: ObjectName,
  operation: string,
  status: AdvisedStatus,
  beforeSwitch: readonly OwnerStep[] = [],
): string | undefined {
  const { reason, message, remedies } = status;
  if (remedies === undefined) return undefined;
  const ways = remedies.map((remedy) => [remedy.description, ...controllerCommands(cluster, operation, remedy)]);
  const isOwnersTurn = reason === 'AwaitingCredentials' && downAtHandOff(status) === undefined;
  if (isOwnersTurn && !reportsNoWayBack(status)) {
    const description = 'If an administrator already has the new credentials, complete the hand-off with kubectl.';
    ways.push([description, kubectlAcknowledge(cluster, operation, status)]);
  }
  const lines = ways.map((way, index) => `${ways.length > 1 ? `${index + 1}. ` : ''}${way.join('\n     ')}`);
  const first = isOwnersTurn ? stepLines(cluster, 'Before you complete the hand-off:', beforeSwitch) : [];
  const choose = first.length > 0 ? 'Then do one of these:' : 'Do one of these:';
  return [`${reason}: ${message}`, ...first, ...(ways.length > 1 ? [choose] : []), ...lines].join('\n');
}
