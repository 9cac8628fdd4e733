import { type TalosOperation, targetsOfOperation } from '../../../api/v1alpha1/index.ts';
import { createClusterView } from '../../operations/cluster-view.ts';
import { importStep, outdatedText, readOutdated } from '../../operations/status/outdated.ts';
import { observeNodes } from '../../operations/status/read-assessment.ts';
import { type KubernetesStore, nextStepCommands } from '../../store/kubernetes/index.ts';
import type { ControllerContext } from '../context.ts';
import type { Obstacle } from './order.ts';

/** Refuses to start from a bundle that the control planes have moved on from, as the CLI does. */
export async function outdatedBundle(
  { connections, clock }: ControllerContext,
  store: KubernetesStore,
  operation: TalosOperation,
): Promise<Obstacle | undefined> {
  using view = createClusterView({ store, connections, clock });
  const { machines } = await observeNodes(view, clock.now());
  const { targets, isKeyAdded } = await readOutdated(store, view.session, machines);
  if (targets.length === 0 || (isKeyAdded && targetsOfOperation(operation).includes('etcd-encryption')))
    return undefined;
  const step = importStep(targets, undefined);
  const description = `${step.description} Run: ${nextStepCommands(store, step).join()}`;
  return { reason: 'BundleMismatch', message: outdatedText(targets), remedies: [{ action: 'fix', description }] };
}
