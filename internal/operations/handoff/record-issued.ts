import { ISSUED_ANNOTATION } from '../../../api/v1alpha1/clients.ts';
import { type ClusterStore, StaleOperationError } from '../../store/index.ts';
import { operationUnderWay } from '../operations.ts';

/** The maximum number of certificate fingerprints to keep in the annotation, about 13 KiB. */
const MAX_RECORDED = 200;

/**
 * Records the fingerprint of a new Kubernetes client certificate on the operation in progress, so that it can be
 * recognized in the API server's audit log. That log does not show a certificate's issuer.
 */
export async function recordIssued(store: ClusterStore, fingerprint: string): Promise<void> {
  for (;;) {
    const operation = await operationUnderWay(store);
    if (operation === undefined) return;
    const earlier = operation.metadata.annotations[ISSUED_ANNOTATION]?.split(',') ?? [];
    try {
      const recorded = [...earlier, fingerprint].slice(-MAX_RECORDED).join(',');
      await store.updateOperation(operation, { annotations: { [ISSUED_ANNOTATION]: recorded } });
      return;
    } catch (error) {
      if (!(error instanceof StaleOperationError)) throw error;
    }
  }
}
