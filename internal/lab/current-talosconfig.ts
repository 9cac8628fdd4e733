import { join } from 'node:path';
import { messageOf } from '../../pkg/errors/index.ts';
import { adminTalosconfig } from './credentials.ts';
import { labFolder } from './lab-directory.ts';
import { writePrivate } from './private-file.ts';
import type { LabWorld } from './served.ts';

/** The talosconfig of a lab with a controller, whose rotations do not update the one beside the bundle. */
export function currentTalosconfigPath(directory: string): string {
  return join(labFolder(directory), 'talosconfig');
}

/** Returns a function that writes that file again if the Talos CAs have changed. It never fails. */
export function talosconfigRenewal(lab: LabWorld, directory: string, clusterName: string): () => Promise<void> {
  let written = '';
  let writing = Promise.resolve();
  return () => {
    const plane = lab.world.planes().find(({ isUp, taken }) => isUp && taken.talos.issuing);
    const { issuing, accepted = [] } = plane?.taken.talos ?? {};
    const cas = [issuing, ...accepted].map((ca) => ca?.fingerprint).join();
    if (plane === undefined || cas === written) return writing;
    written = cas;
    writing = writing
      .then(() => adminTalosconfig(lab, clusterName, issuing, accepted))
      .then((text) => writePrivate(currentTalosconfigPath(directory), text))
      .catch((error: unknown) => lab.log(plane.name, `cannot write a talosconfig: ${messageOf(error)}`));
    return writing;
  };
}
