import { TARGETS, type Target } from '../../api/v1alpha1/index.ts';
import { recordedValue } from '../rotation/history/revival.ts';
import { afterBundleChange } from '../rotation/owner-steps/afterwards.ts';
import type { OwnerStep } from '../rotation/owner-steps/step.ts';
import { readValues } from '../store/changes.ts';
import { readHistory } from '../store/cluster-history.ts';
import type { ClusterStore } from '../store/index.ts';
import { readLeaks } from '../store/leaked-secrets.ts';
import { unexportedName } from '../store/owner-steps.ts';
import { isUserAction } from './audit.ts';

/** What an abort did. proto/ichor/v1/operation.proto describes the fields. */
export interface FinishedAbort {
  readonly time: string;
  readonly message: string;
  readonly discarded: Target[];
  readonly replaced: Target[];
  readonly leaked: Target[];
  readonly steps: readonly OwnerStep[];
}

/** The page is built without reading the nodes, so this must still be true after the reboots. */
const REBOOT_STEP: OwnerStep = {
  text: 'Until a control plane has rebooted, its etcd may trust the discarded CA. Reboot any that still need it',
  command: 'config apply',
};

/** How an operation that is gone was aborted. `undefined` unless the audit trail shows that its abort finished. */
export async function readFinishedAbort(store: ClusterStore, name: string): Promise<FinishedAbort | undefined> {
  const { entries } = await store.readAudit();
  const last = entries.findLast((entry) => entry.operation === name && !isUserAction(entry));
  if (last?.effect !== 'abandon' || last.outcome !== 'ok') return undefined;
  // An earlier operation may have had the same name. One that ended in Pending has recorded no change.
  const named = (await readHistory(store)).changes.filter(({ operation }) => operation === name);
  const own = last.stage === 'Pending' ? [] : named.filter(({ uid }) => uid === named.at(-1)?.uid);
  const values = await readValues(store, (await store.readState()).bundle);
  const replaced = targetsOf(own.filter(({ outcome }) => outcome === 'replaced'));
  const discarded = targetsOf(own.filter(({ outcome }) => outcome === 'abandoned'));
  return {
    time: last.time,
    message: last.message,
    discarded,
    replaced,
    leaked: targetsOf((await readLeaks(store)).filter((leak) => recordedValue(leak) === values[leak.target])),
    steps: [
      ...(discarded.includes('etcd') ? [REBOOT_STEP] : []),
      ...(replaced.length > 0 ? afterBundleChange({ unexported: await unexportedName(store) }) : []),
    ],
  };
}

function targetsOf(items: readonly { readonly target: Target }[]): Target[] {
  return TARGETS.filter((target) => items.some((item) => item.target === target));
}
