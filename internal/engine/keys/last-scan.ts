import type { CensusGroup } from '../../../pkg/etcd/index.ts';
import { keyedResources } from '../../rotation/keys/resources.ts';
import { finalLayout } from '../../rotation/keys/route.ts';
import type { Session } from '../session.ts';
import { type KeyActor, nowOf, routeOf, viaAnyServer } from './actor.ts';
import type { TestSecrets } from './fixture.ts';
import { listNames } from './unready.ts';

/**
 * The scan of etcd that found every object under the new key's final name. It also serves the removal of the temporary
 * name, which loses no key. The old key is removed only after a scan of its own.
 */
export interface LastScan {
  readonly time: string;
  readonly groups: readonly CensusGroup[];
  /** A test Secret that was written just before the scan. A restore of etcd would remove it. */
  readonly marker: { readonly secrets: TestSecrets; readonly name: string; readonly version: string | undefined };
}

interface Remembered extends LastScan {
  readonly generation: number;
  readonly servers: string;
}

/** How old the scan may be when the name is about to be removed, and when it has been. */
const VALID_MS = { before: 60_000, after: 600_000 };

/** Kept in memory, because another process cannot know what happened between the two. */
const scans = new WeakMap<Session, Remembered>();

/** Keeps a scan for the removal that follows it. With a supplied key, objects may also arrive by replication. */
export function rememberScan(actor: KeyActor, scan: LastScan): void {
  const { spec, observation } = actor.context;
  const { generation } = observation.operation.metadata;
  if (spec.keyFrom === undefined) scans.set(actor.session, { ...scan, generation, servers: serversOf(actor) });
}

/**
 * The scan of the previous step, if a new one would show the same: it is recent, nobody has paused or edited the
 * operation, and etcd has not been restored. Before the removal, no API server may have restarted either. After it, an
 * API server, which has only the final keys by then, must be able to decrypt every object.
 */
export async function standingScan(actor: KeyActor, moment: keyof typeof VALID_MS): Promise<LastScan | undefined> {
  const { session, context } = actor;
  const scan = scans.get(session);
  scans.delete(session);
  const isRecent =
    scan !== undefined &&
    scan.generation === context.observation.operation.metadata.generation &&
    Date.parse(nowOf(actor)) - Date.parse(scan.time) < VALID_MS[moment] &&
    (moment === 'after' || scan.servers === serversOf(actor));
  if (!isRecent) return undefined;
  const { secrets, name, version } = scan.marker;
  const found = await viaAnyServer(actor, async (client) => {
    if (moment === 'after') await listNames(client, keyedResources(finalLayout(routeOf(actor))));
    return secrets.version(client, name);
  }).catch(() => undefined);
  if (found === undefined || found !== version) return undefined;
  if (moment === 'before') scans.set(session, scan);
  return scan;
}

function serversOf({ context }: KeyActor): string {
  return context.nodes
    .map(({ talos, keys }) => [talos.value.bootId, talos.value.apiServers, keys.value.layoutDigest])
    .join();
}
