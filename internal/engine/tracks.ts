import { type TalosOperation, type TrackName, tracksOf } from '../../api/v1alpha1/index.ts';
import { observeUnconfirmed } from './access/confirmed-nodes.ts';
import { observeAccess } from './access/observe.ts';
import { caTrack } from './ca-track.ts';
import { joinTrack } from './join/track.ts';
import { keyTrack } from './keys/track.ts';
import { type Observed, type ObserveInput, observe } from './observe/observe.ts';
import { observeReboot } from './observe/reboot.ts';
import { observeUpgraders } from './observe/upgraders.ts';
import { repairTrack } from './repair/track.ts';
import { observeSource } from './source/observe.ts';
import type { EngineTrack } from './track.ts';

const TRACKS: Readonly<Record<TrackName, EngineTrack>> = {
  ca: caTrack,
  join: joinTrack,
  keys: keyTrack,
  repair: repairTrack,
};

/** The I/O handlers for each kind of work in an operation: CAs, keys, join secrets or repair. */
export function engineTracks({ spec }: Pick<TalosOperation, 'spec'>): EngineTrack[] {
  return tracksOf(spec).map((name) => TRACKS[name]);
}

/** Reads the nodes that an operation concerns, and the extra state needed for its keys, join secrets or repair. */
export async function observeOperation(input: ObserveInput): Promise<Observed> {
  const tracks = engineTracks(input.operation);
  let observed = await (tracks[0]?.observeNodes?.(input) ??
    observe(input, tracks.some(({ readsWorkers }) => readsWorkers) ? {} : { role: 'controlplane' }));
  observed = await observeUnconfirmed(input, observed);
  for (const track of tracks) observed = (await track.observe?.(input, observed)) ?? observed;
  observed = await observeReboot(input, observed);
  return observeAccess(input, await observeSource(input, await observeUpgraders(input, observed)));
}
