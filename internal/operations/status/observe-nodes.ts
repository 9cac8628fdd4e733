import { CA_TARGETS, type OperationSpec } from '../../../api/v1alpha1/index.ts';
import type { Observation } from '../../rotation/observation.ts';
import type { ClusterView } from '../cluster-view.ts';
import { draftOperation } from '../operations.ts';

/** A spec under which an observation covers every node and every CA. It is never stored. */
export const LOOK_AT_ALL: OperationSpec = {
  type: 'CARotation',
  caRotation: { targets: [...CA_TARGETS] },
  paused: false,
  restartWorkloads: 'Never',
  previousBundle: 'Archive',
};

/** Reads every node. It uses a dummy operation in the stage Done, so that pods and namespaces are not listed. */
export function observeNodes(view: ClusterView, now: number): Promise<Observation> {
  const draft = draftOperation(LOOK_AT_ALL, now);
  return view.observe({ ...draft, status: { ...draft.status, stage: 'Done' } });
}
