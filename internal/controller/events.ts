import { randomBytes } from 'node:crypto';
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
  const replica = randomBytes(3).toString('hex');
  let last = 0;

  /**
   * Returns an Event name that sorts by time. `kubectl describe` sorts Events by a field that this API forbids, and
   * otherwise lists them by name.
   */
  function nameFor(object: string): string {
    last = Math.max(last + 1, Math.round(clock.now()) * 1_000);
    return `${object.slice(0, 200).replace(/[-.]+$/, '')}.${last.toString(16).padStart(14, '0')}${replica}`;
  }

  return {
    record({ apiVersion, kind, metadata: { name, namespace, uid } }, { type, reason, note, action = 'Reconcile' }) {
      const regarding = { apiVersion, kind, name, namespace, uid };
      createEvent(client, {
        name: nameFor(name),
        regarding,
        type,
        reason,
        note,
        action,
        at: clock.now(),
        instance: identity,
      }).catch((error: unknown) => log.warn('cannot record an event', { error: String(error) }));
    },
  };
}
