import type { Resource } from '../../api/v1alpha1/resources/index.ts';
import type { Clock } from '../../pkg/clock/index.ts';
import { createEvent, type KubeClient, type KubeEvent } from '../../pkg/kube/index.ts';
import type { Logger } from '../telemetry/index.ts';

/** Records Events in the management cluster, in the background. A failure is logged and changes nothing else. */
export interface EventRecorder {
  record(about: Resource, event: Pick<KubeEvent, 'type' | 'reason' | 'note'> & { readonly action?: string }): void;
}

export function createEventRecorder(
  client: KubeClient,
  { clock, log, identity }: { clock: Clock; log: Logger; identity: string },
): EventRecorder {
  return {
    record({ apiVersion, kind, metadata: { name, namespace, uid } }, { type, reason, note, action = 'Reconcile' }) {
      const regarding = { apiVersion, kind, name, namespace, uid };
      createEvent(client, { regarding, type, reason, note, action, at: clock.now(), instance: identity }).catch(
        (error: unknown) => log.warn('cannot record an event', { error: String(error) }),
      );
    },
  };
}
