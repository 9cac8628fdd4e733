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
import { type OwnerStep, workloadStepLines } from '../../rotation/owner-steps/step.ts';
import { commandLine } from '../command-line.ts';
import type { ObjectName } from './objects.ts';

type AdvisedStatus = Pick<OperationStatus, 'reason' | 'message' | 'remedies' | 'caRotation'>;

/** The options with which an ichor command selects a TalosCluster. */
export function clusterSelection({ namespace, name }: ObjectName): string[] {
  return ['-n', namespace, '--cluster', name];
}

function kubectl({ namespace }: ObjectName, verb: string, operation: string, ...args: string[]): string {
  return ['kubectl', '-n', namespace, verb, 'talosoperation', operation, ...args].map(shellQuote).join(' ');
}

/** The kubectl command that carries out a remedy, if there is one. It needs no right on Secrets. */
function kubectlRemedy(cluster: ObjectName, operation: string, remedy: Remedy): string | undefined {
  const { patch } = remedy;
  if (patch !== undefined) return kubectl(cluster, 'patch', operation, '--type', 'merge', '-p', patch);
  const intent = intentOf(remedy);
  return intent?.kind === 'abort' ? kubectl(cluster, 'delete', intent.operation ?? operation) : undefined;
}

/** The commands that each carry out a remedy on an operation of the controller: one with ichor, one with kubectl. */
export function controllerCommands(cluster: ObjectName, operation: string, remedy: Remedy): string[] {
  // To skip an evacuation hook, offer only the kubectl patch that removes it from the spec. Naming another hook would
  // not work, because the controller runs only those that its administrator allows.
  const args = remedy.field === 'spec.evacuationHook' ? undefined : remedy.args;
  const ichor = args && commandLine(args, clusterSelection(cluster));
  return [ichor, kubectlRemedy(cluster, operation, remedy)].filter((command) => command !== undefined);
}

/** The commands that each carry out the next step of a TalosCluster. */
export function nextStepCommands(cluster: ObjectName, step: NextStep): string[] {
  const { args, operation } = step;
  if (operation !== undefined) return controllerCommands(cluster, operation, step);
  if (args === undefined) return [];
  const ichor = commandLine(args, clusterSelection(cluster));
  const spec = specOf(step);
  if (spec === undefined) return [ichor];
  const manifest = JSON.stringify({
    apiVersion: API_VERSION,
    kind: 'TalosOperation',
    metadata: { generateName: `${cluster.name.slice(0, 36)}-${spec.type}-` },
    spec: { clusterRef: { name: cluster.name }, ...spec },
  });
  return [ichor, `echo ${shellQuote(manifest)} | kubectl -n ${shellQuote(cluster.namespace)} create -f -`];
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
export function kubectlAcknowledge(
  cluster: ObjectName,
  operation: string,
  { caRotation }: Pick<OperationStatus, 'caRotation'>,
): string {
  return kubectl(cluster, 'annotate', operation, '--overwrite', `${HANDOFF_ANNOTATION}=${handoffToken(caRotation)}`);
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
  if (reason === 'AwaitingCredentials') {
    const description = 'If an administrator already has the new credentials, complete the hand-off with kubectl.';
    ways.push([description, kubectlAcknowledge(cluster, operation, status)]);
  }
  const lines = ways.map((way, index) => `${ways.length > 1 ? `${index + 1}. ` : ''}${way.join('\n     ')}`);
  const first =
    reason === 'AwaitingCredentials' ? stepLines(cluster, 'Before you complete the hand-off:', beforeSwitch) : [];
  const choose = first.length > 0 ? 'Then do one of these:' : 'Do one of these:';
  return [`${reason}: ${message}`, ...first, ...(ways.length > 1 ? [choose] : []), ...lines].join('\n');
}
