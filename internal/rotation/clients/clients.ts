import type { ClientState } from '../../../api/v1alpha1/clients.ts';
import { stateOf, type Timeline } from './classify.ts';
import { type Activity, type Caller, nameOf } from './model.ts';

/** One user with one program at one address, whichever credentials it has used. */
export interface Client extends Omit<Caller, 'credentialId'> {
  readonly name: string;
  readonly firstSeen: number;
  readonly lastSeen: number;
  readonly requests: number;
  /** The credential of the client's last request. */
  readonly credentialId: string;
  /** The state of the client's last request. Absent if no rotation affects the client. */
  readonly state?: ClientState | undefined;
  /** The time of the client's last request with an old or unknown credential. */
  readonly lastOldUse?: number | undefined;
}

/** Groups the callers into clients, most recently seen first. */
export function clientsOf({ uses, credentials }: Activity, timeline?: Timeline): Client[] {
  const clients = new Map<string, Client>();
  for (const use of uses.toSorted((a, b) => a.lastSeen - b.lastSeen)) {
    const name = nameOf(use);
    const key = `${use.api} ${name} ${use.credential === 'pod-token'} ${use.isOwn}`;
    const earlier = clients.get(key);
    const state = timeline && stateOf(use, credentials, timeline);
    clients.set(key, {
      name,
      ...use,
      firstSeen: Math.min(use.firstSeen, earlier?.firstSeen ?? use.firstSeen),
      // Count at least one request, because a watch that is still open is not in `use.requests` yet.
      requests: Math.max(use.requests, 1) + (earlier?.requests ?? 0),
      state,
      lastOldUse: state === 'old' || state === 'unknown' ? use.lastSeen : earlier?.lastOldUse,
    });
  }
  return [...clients.values()].sort((a, b) => b.lastSeen - a.lastSeen || (a.name < b.name ? -1 : 1));
}
