import { type TalosOperation, targetsOfOperation } from '../../../api/v1alpha1/index.ts';
import { createClusterView } from '../../operations/cluster-view.ts';
import { draftOperation } from '../../operations/operations.ts';
import { importStep, outdatedText, readOutdated } from '../../operations/status/outdated.ts';
import { LOOK_AT_ALL } from '../../operations/status/read-assessment.ts';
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
  const draft = draftOperation(LOOK_AT_ALL, clock.now());
  // In the stage Done, an observation reads the nodes and no pods or namespaces.
  const { machines } = await view.observe({ ...draft, status: { ...draft.status, stage: 'Done' } });
  const { targets, isKeyAdded } = await readOutdated(store, view.session, machines);
  if (targets.length === 0 || (isKeyAdded && targetsOfOperation(operation).includes('etcd-encryption')))
    return undefined;
  const step = importStep(targets, undefined);
  const description = `${step.description} Run: ${nextStepCommands(store, step).join()}`;
  return { reason: 'BundleMismatch', message: outdatedText(targets), remedies: [{ action: 'fix', description }] };
}
