import { readDrainRisks } from '../../../pkg/kube/index.ts';
import { viaAny } from '../../engine/observe/kubernetes.ts';
import type { Draft } from '../../rotation/notes.ts';
import type { Observation } from '../../rotation/observation.ts';
import { drainsNodes } from '../../rotation/reboot/drain-policy.ts';
import type { ClusterView } from '../cluster-view.ts';

/** Names what draining the control planes destroys, and the budgets that it cannot satisfy. */
export async function drainWarnings(
  { session }: Pick<ClusterView, 'session'>,
  observation: Observation,
): Promise<Draft[]> {
  if (!drainsNodes(observation)) return [];
  const planes = observation.machines.filter(({ role }) => role === 'controlplane');
  const risks = await viaAny({ session, ask: planes.filter(({ talos }) => talos.known) }, (client) =>
    readDrainRisks(
      client,
      planes.map(({ name }) => name),
      { isOnlyNode: observation.machines.length === 1 },
    ),
  );
  if (!risks.known) return [`The pods that a drain would evict could not be listed: ${risks.message}`];
  const { barePods, emptyDirPods, impossibleBudgets } = risks.value;
  return [
    ...warning('Draining deletes these pods, and no controller recreates them', barePods),
    ...warning('Draining deletes the emptyDir data of these pods', emptyDirPods),
    impossibleBudgets.length > 0 && [
      `The drain cannot finish unless you change these PodDisruptionBudgets: ${impossibleBudgets.join(', ')}.`,
      'To skip it, use --drain never.',
    ],
  ];
}

function warning(text: string, names: readonly string[]): string[] {
  return names.length === 0 ? [] : [`${text}: ${names.join(', ')}.`];
}
