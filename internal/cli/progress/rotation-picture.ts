import { isAtLeast, targetsOfOperation, tracksOf } from '../../../api/v1alpha1/index.ts';
import { isKnown, type Settings } from '../../rotation/context.ts';
import { workLeft } from '../../rotation/estimate.ts';
import { stagesFor } from '../../rotation/stages.ts';
import { isPending } from '../../rotation/track.ts';
import { contextOf } from '../../rotation/tracks.ts';
import { keyPictureOf } from '../keys/picture.ts';
import { type Look, type Picture, pictureOf } from './picture.ts';

/**
 * Builds the live display for any mix of targets. The node rows show the CA rotation if there is one, or else the key
 * rotation. The list of stages covers all targets.
 */
export function rotationPictureOf(look: Look, settings?: Settings): Picture {
  const { operation, observation } = look;
  const { stage } = operation.status;
  const tracks = tracksOf(operation.spec);
  const context = contextOf({ ...observation, operation }, settings);
  const keys = tracks.includes('keys') ? keyPictureOf(look) : undefined;
  const base = tracks.includes('ca') ? pictureOf(look) : (keys ?? pictureOf(look));
  const waiting = observation.machines.filter((node) => isKnown(node) && isPending(context, node));
  return {
    ...base,
    targets: targetsOfOperation(operation),
    stages: stagesFor(context)
      .filter((each) => each !== 'Pending')
      .map((each) => ({ stage: each, state: each === stage ? 'current' : isAtLeast(stage, each) ? 'done' : 'todo' })),
    rows: base.rows.map((row) =>
      stage === 'Accepting' && waiting.some(({ name }) => name === row.machine)
        ? { ...row, cells: { ...row.cells, Accepting: 'todo' } }
        : row,
    ),
    left: workLeft(context, keys?.restarts),
    work: keys?.work,
    waitMs: look.decision.kind === 'wait' ? look.decision.leftMs : undefined,
    message: keys?.message ?? base.message,
  };
}
