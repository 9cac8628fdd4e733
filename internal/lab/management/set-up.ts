import { API_VERSION } from '../../../api/v1alpha1/index.ts';
import { TALOS_OPERATION } from '../../../api/v1alpha1/resources/index.ts';
import type { Fields } from '../../store/kubernetes/objects.ts';

/** The TalosCluster that a lab is registered as. The guides and examples use the same names. */
export const LAB_CLUSTER = { namespace: 'ichor-system', name: 'prod' } as const;

/** The file in a lab's directory that gives access to its management API. */
export const MANAGEMENT_KUBECONFIG = 'management.kubeconfig';

/** The `--settle` of a lab's controller and of the demo. */
export const SETTLE_SECONDS = 2;

/** The manifest of a TalosOperation for the lab. */
export function operationManifest(name: string, spec: object): Fields {
  return {
    apiVersion: API_VERSION,
    kind: TALOS_OPERATION.kind,
    metadata: { name, namespace: LAB_CLUSTER.namespace },
    spec: { clusterRef: { name: LAB_CLUSTER.name }, ...spec },
  };
}
