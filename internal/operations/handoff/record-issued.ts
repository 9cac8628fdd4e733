import { ISSUED_ANNOTATION } from '../../../api/v1alpha1/clients.ts';
import { HANDOFF_ANNOTATION } from '../../../api/v1alpha1/index.ts';
import { type ClusterStore, StaleOperationError } from '../../store/index.ts';
import { operationUnderWay } from '../operations.ts';
import { wouldLockOut } from './way-back.ts';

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
    // An acknowledgement that the controller has yet to remove must not start to count now.
    const isEarly = HANDOFF_ANNOTATION in operation.metadata.annotations && (await wouldLockOut(store, operation));
    try {
      const recorded = [...earlier, fingerprint].slice(-MAX_RECORDED).join(',');
      await store.updateOperation(operation, {
        annotations: { [ISSUED_ANNOTATION]: recorded, ...(isEarly && { [HANDOFF_ANNOTATION]: '' }) },
      });
      return;
    } catch (error) {
      if (!(error instanceof StaleOperationError)) throw error;
    }
  }
}
