import { rolloutOf, type TrackName, tracksOf } from '../../api/v1alpha1/index.ts';
import { targetsOf } from './ca/needs.ts';
import { descriptorsOf } from './ca/targets/index.ts';
import { caTrack } from './ca/track.ts';
import { type Context, DEFAULT_SETTINGS, type Settings } from './context.ts';
import { joinTrack } from './join/track.ts';
import { type KeyContext, keysOf } from './keys/context.ts';
import { keyTrack } from './keys/track.ts';
import { setAside, withoutSetAside } from './membership/participation.ts';
import { underNodeNames } from './membership/renamed.ts';
import type { Observation } from './observation.ts';
import { repairTrack } from './repair/track.ts';
import type { Track } from './track.ts';

const TRACKS: Readonly<Record<TrackName, Track>> = {
  ca: caTrack,
  join: joinTrack,
  keys: keyTrack,
  repair: repairTrack,
};

/** Builds, from an observation of the cluster, the input from which Ichor chooses an operation's next step. */
export function contextOf(observation: Observation, settings: Settings = DEFAULT_SETTINGS): Context {
  const { spec, status } = observation.operation;
  const targets = descriptorsOf(targetsOf(observation));
  const { applied, inFlight, stageStartedAt } = rolloutOf(status);
  return {
    observation: withoutSetAside(observation),
    setAside: setAside(observation),
    settings,
    stage: status.stage === 'Rewriting' ? 'Issuing' : status.stage,
    status: { ...status.caRotation, applied: underNodeNames(applied, observation), inFlight, stageStartedAt },
    tracks: tracksOf(spec).map((name) => TRACKS[name]),
    targets,
    material: (targets.length > 0 && observation.store.material) || {},
  };
}

/** Builds a key rotation's context from an observation of the cluster. */
export function keyContextOf(observation: Observation, settings: Settings = DEFAULT_SETTINGS): KeyContext {
  return keysOf(contextOf(observation, settings));
}
