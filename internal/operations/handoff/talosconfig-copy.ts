import { join } from 'node:path';
import { messageOf } from '../../../pkg/errors/index.ts';
import { writeTalosconfig } from '../../../pkg/talos/index.ts';
import { copiesFolder, homeForCopies, whyNoCopy } from '../../store/directory/talosconfig-copies.ts';
import type { ClusterStore } from '../../store/index.ts';
import { writeSideFile } from './private-file.ts';
import { adminContextOf } from './talosconfig-text.ts';

/**
 * Copies this cluster's context of a new talosconfig out of the work tree, if the rotation has a new Talos CA.
 *
 * @returns a warning if that failed, which does not stop the hand-off
 */
export async function keepTalosconfigCopy(store: ClusterStore, text: string): Promise<string | undefined> {
  const home = await homeForCopies(store);
  const ca = home === undefined ? undefined : (await store.readState()).record?.targets.talos?.certificate.fingerprint;
  const context = ca && adminContextOf({ text, path: 'the new talosconfig', knownCas: [ca] });
  if (home === undefined || !ca || !context) return undefined;
  const alone = writeTalosconfig({ context: context.name, contexts: { [context.name]: context } });
  const why =
    (await whyNoCopy(home)) ??
    (await writeSideFile(join(copiesFolder(home), ca), alone).then(() => undefined, messageOf));
  return (
    why &&
    `warning: cannot copy the new talosconfig under ~/.ichor (${why}). Copy it out of the work tree, or git clean -x could lock you out`
  );
}
