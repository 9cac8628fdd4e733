import { sourceName, type TalosOperation, type Target } from '../../../api/v1alpha1/index.ts';
import type { ClusterStore } from '../../store/index.ts';
import { isKeyDocument } from '../../store/key-files.ts';
import { readPartialRotation } from '../../store/source-bundle.ts';

/** Where a completed rotation to a source bundle has left the cluster. */
export interface SourceOutcome {
  readonly name: string;
  /** The secrets in which the cluster still differs from the source. */
  readonly remaining: readonly Target[];
  /** The names of the stored files that hold keys which the `--to` bundle lacks. */
  readonly onlyInStore: readonly string[];
}

/** The outcome of a rotation to a source bundle, or `undefined` if Ichor generated the secrets. */
export async function sourceOutcome(store: ClusterStore, { spec }: TalosOperation): Promise<SourceOutcome | undefined> {
  const to = spec.rotation?.to;
  if (to === undefined) return undefined;
  const partial = await readPartialRotation(store, (await store.readState()).bundle);
  return {
    name: sourceName(to),
    remaining: partial?.remaining ?? [],
    onlyInStore: (await store.listDocuments()).filter(isKeyDocument),
  };
}
