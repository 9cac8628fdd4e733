import { readDrainRisks } from '../../../pkg/kube/index.ts';
import { viaAny } from '../../engine/observe/kubernetes.ts';
import { someNames } from '../../rotation/names.ts';
import type { Draft } from '../../rotation/notes.ts';
import type { Observation } from '../../rotation/observation.ts';
import { drainsNodes } from '../../rotation/reboot/drain-policy.ts';
import type { ClusterView } from '../cluster-view.ts';

/**
 * Warns about the control planes that will reboot: pods with storage, pods and data that a drain would destroy, and
 * PodDisruptionBudgets that would block it.
 */
export async function drainWarnings(
  { session }: Pick<ClusterView, 'session'>,
  observation: Observation,
): Promise<Draft[]> {
  const isOnlyNode = observation.machines.length === 1;
  if (isOnlyNode && !drainsNodes(observation)) return [];
  const planes = observation.machines.filter(({ role }) => role === 'controlplane');
  const risks = await viaAny({ session, ask: planes.filter(({ talos }) => talos.known) }, (client) =>
    readDrainRisks(
      client,
      planes.map(({ name }) => name),
      { isOnlyNode },
    ),
  );
  if (!risks.known) return [`The pods that a drain would evict could not be listed: ${risks.message}`];
  const { barePods, emptyDirPods, impossibleBudgets, operatedBudgets, storagePods } = risks.value;
  const storage: Draft = storagePods.length > 0 &&
    !isOnlyNode &&
    observation.operation.spec.evacuationHook === undefined && [
      `These pods hold storage on control planes that reboot, and Ichor does not wait for its replicas to recover in between: ${someNames(storagePods)}.`,
      'To move the data away first, or to wait for it, use --evacuation-hook.',
    ];
  if (!drainsNodes(observation)) return [storage];
  const impossible = `The drain cannot finish unless these PodDisruptionBudgets change: ${impossibleBudgets.join(', ')}.`;
  const maySkip = storagePods.length === 0 && operatedBudgets.length === 0;
  return [
    ...warning('Draining deletes these pods, and no controller recreates them', barePods),
    ...warning('Draining deletes the emptyDir data of these pods', emptyDirPods),
    impossibleBudgets.length > 0 && (maySkip ? [impossible, 'To skip it, use --drain never.'] : impossible),
    operatedBudgets.length > 0 &&
      `The drain waits for an operator to lift these PodDisruptionBudgets once the node is cordoned. It may refuse for the only copy of some data: ${someNames(operatedBudgets)}.`,
    storage,
  ];
}

function warning(text: string, names: readonly string[]): string[] {
  return names.length === 0 ? [] : [`${text}: ${names.join(', ')}.`];
}
