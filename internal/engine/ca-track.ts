import type { CaTarget } from '../../api/v1alpha1/index.ts';
import { lacksWayBack, UNSAVED_CONDITION } from '../rotation/ca/way-back.ts';
import type { TargetMaterial } from '../rotation/observation.ts';
import { readOwnCa } from '../store/own-ca.ts';
import { EffectRefusedError } from './act/effect-error.ts';
import { withStrayCas } from './lost-rotation.ts';
import { changesOf, isBundleReplaced } from './material.ts';
import type { Observed, ObserveInput } from './observe/observe.ts';
import { rememberAbandoned } from './repair/abandoned.ts';
import type { EngineTrack } from './track.ts';

/** Adds to an observation at the hand-off whether an export holds the new CA of the controller's own cluster. */
export async function withOwnCa({ ports, operation }: ObserveInput, base: Observed): Promise<Observed> {
  const ownCa = await readOwnCa(ports.store, operation);
  return ownCa === undefined ? base : { ...base, observation: { ...base.observation, ownCa } };
}

/** The part of the engine that rotates the CAs. */
export const caTrack: EngineTrack = {
  readsWorkers: true,
  observe: withOwnCa,
  async renderer({ observed, render }, { stage, targets }) {
    const changes = changesOf(observed.state).filter(({ target }) => targets?.includes(target) ?? true);
    return (
      stage &&
      withStrayCas(observed.state, changes, stage, (config, options) => render(config, changes, stage, options))
    );
  },
  async replacements({ observed: { state } }) {
    if (state.record === undefined)
      throw new EffectRefusedError('there is no rotation record; the bundle was not touched');
    return isBundleReplaced(state) ? {} : state.record.targets;
  },
  async removeRecord(actor, end) {
    if (end === 'abandon') await rememberAbandoned(actor);
    await actor.ports.store.removeRecord();
  },
  report({ observation, stage }, caRotation) {
    if (stage === 'AwaitingCredentials' && lacksWayBack(observation)) return { conditions: [UNSAVED_CONDITION] };
    const { store } = observation;
    // Record the CAs in the status once, when the rotation record is first read, to detect a swapped record later.
    if (store.material === undefined || caRotation.certificates.length > 0) return {};
    const entries = Object.entries(store.material) as [CaTarget, TargetMaterial][];
    const certificates = entries.map(([name, material]) => ({
      name,
      old: material.old.fingerprint,
      new: material.new.fingerprint,
    }));
    return { caRotation: { ...caRotation, targets: entries.map(([name]) => name), certificates } };
  },
};
