import { signerStage } from '../../rotation/keys/signer.ts';
import { changesSigner } from '../../rotation/keys/targets.ts';
import { KEY_RECORD_DOCUMENT } from '../../store/index.ts';
import { withStraySigners } from '../lost-rotation.ts';
import type { EngineTrack, Renderer } from '../track.ts';
import { keyActorOf, storedRecord } from './actor.ts';
import { renderKeys } from './material.ts';
import { observeKeys } from './observe.ts';
import { reportKeys } from './report.ts';
import { saveKeys } from './store.ts';

/** The part of the engine that rotates the etcd encryption key and the service-account key. */
export const keyTrack: EngineTrack = {
  readsWorkers: false,
  observe: observeKeys,
  async renderer(actor, { position }) {
    if (position === undefined) return undefined;
    const keyActor = keyActorOf(actor);
    const rendering = { context: keyActor.context, material: await storedRecord(keyActor) };
    const { bundle, previous = bundle } = actor.observed.state;
    const render: Renderer = (config, options) =>
      renderKeys(config, position, { ...options, ...rendering, bundle: previous }, actor.ports.keyTools);
    return changesSigner(keyActor.context.targets)
      ? withStraySigners(actor.observed.state, signerStage(keyActor.context, position), render)
      : render;
  },
  replacements: (actor) => saveKeys(keyActorOf(actor)),
  async removeRecord(actor, end) {
    const { record } = keyActorOf(actor).context;
    // Keep the rotation record if it is damaged, or if the bundle lacks its keys at completion. It may then hold the
    // only copy of a key in use.
    const isSpent = end === 'abandon' ? record !== undefined : record?.bundleReplaced;
    if (isSpent) await actor.ports.store.removeDocument(KEY_RECORD_DOCUMENT);
  },
  report: reportKeys,
};
