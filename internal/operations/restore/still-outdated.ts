import { whyOutdated } from '../../store/outdated-bundle.ts';
import type { ClusterContext } from '../cluster-view.ts';
import { draftOperation, hasUnfinishedRotation } from '../operations.ts';
import { REPAIR } from '../recovery/inspect.ts';
import { outdatedText } from '../recovery/outdated-store.ts';
import { readOutdated } from '../status/outdated.ts';

/**
 * Says that a bundle is not current, if its store's history or the control planes show that. Only the control planes
 * know of a rotation from another store. They are not asked in mid-rotation, where the engine compares them.
 */
export async function stillOutdated({ store, view, clock }: ClusterContext): Promise<string | undefined> {
  const why = await whyOutdated(store);
  if (why !== undefined) return `the bundle is out of date: ${why}`;
  if (await hasUnfinishedRotation(store)) return undefined;
  const { machines } = await view.observe(draftOperation(REPAIR, clock.now()));
  const { targets, unordered } = await readOutdated(store, view.session, machines);
  return targets.length === 0 ? undefined : outdatedText(targets, unordered);
}
