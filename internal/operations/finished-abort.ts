import {
  OPERATION_STAGES,
  TARGETS,
  type TalosOperation,
  type Target,
  targetsOfOperation,
} from '../../api/v1alpha1/index.ts';
import type { SecretChange } from '../rotation/history/changes.ts';
import { recordedValue } from '../rotation/history/revival.ts';
import { stepsAfterAbort } from '../rotation/owner-steps/aborted-hand-off.ts';
import { afterBundleChange } from '../rotation/owner-steps/afterwards.ts';
import type { OwnerStep } from '../rotation/owner-steps/step.ts';
import { isLeakResponse, isRefused, isUnderWay } from '../rotation/queue.ts';
import { readValues } from '../store/changes.ts';
import { readHistory } from '../store/cluster-history.ts';
import type { AuditEntry, ClusterStore } from '../store/index.ts';
import { readLeaks } from '../store/leaked-secrets.ts';
import { readBundleFacts } from '../store/owner-steps.ts';
import { DELETED, isUserAction, USER_ABORT } from './audit.ts';

/** What an abort did. proto/ichor/v1/operation.proto describes the fields. */
export interface FinishedAbort {
  readonly time: string;
  readonly message: string;
  readonly discarded: Target[];
  readonly replaced: Target[];
  readonly leaked: Target[];
  readonly replacedBy: string;
  readonly steps: readonly OwnerStep[];
}

/** The page is built without reading the nodes, so this must still be true after the reboots. */
const REBOOT_STEP: OwnerStep = {
  text: 'Until a control plane has rebooted, its etcd may trust the discarded CA. Reboot any that still need it',
  command: 'config apply',
};

const ABORTED_EARLY = 'aborted the operation before it had changed anything';

/** An abort that has finished, according to the audit trail. */
export interface PastAbort {
  readonly name: string;
  readonly entry: AuditEntry;
  /** The changes that the operation had begun. */
  readonly changes: readonly SecretChange[];
}

/** The operations whose last step was the end of an abort, newest first. */
export async function readAborts(store: ClusterStore): Promise<PastAbort[]> {
  const { entries } = await store.readAudit();
  // An operation that is deleted before the engine has taken it has only the user's entry. Any step overrides that.
  const unstarted = entries
    .filter((entry) => entry.effect === USER_ABORT && entry.stage === 'Pending')
    .map((entry) => ({ ...entry, effect: 'abandon', message: entry.message.replace(DELETED, ABORTED_EARLY) }));
  const steps = [...unstarted, ...entries.filter((entry) => !isUserAction(entry))];
  const ends = [...new Map(steps.map((entry) => [entry.operation, entry])).values()]
    .filter(({ effect, outcome }) => effect === 'abandon' && outcome === 'ok')
    .sort((a, b) => Date.parse(b.time) - Date.parse(a.time));
  const history = ends.length === 0 ? [] : (await readHistory(store)).changes;
  return ends.map((entry) => {
    // An earlier operation may have had the same name. One that ended in Pending has recorded no change.
    const named = history.filter(({ operation }) => operation === entry.operation);
    const changes = entry.stage === 'Pending' ? [] : named.filter(({ uid }) => uid === named.at(-1)?.uid);
    return { name: entry.operation, entry, changes };
  });
}

/** Whether this is a leak response that was waiting when the abort of a rotation that had started ended. */
export function tookPlaceOf(response: TalosOperation, { name, entry, changes: [change] }: PastAbort): boolean {
  const { metadata, status } = response;
  const [createdAt, endedAt] = [Date.parse(metadata.creationTimestamp), Date.parse(entry.time)];
  const wasOpen = createdAt <= endedAt && !(Date.parse(status.completedAt ?? '') < endedAt);
  return isLeakResponse(response) && metadata.name !== name && change !== undefined && wasOpen && !isRefused(response);
}

/** How an operation that is gone was aborted. `undefined` unless the audit trail shows that its abort finished. */
export async function readFinishedAbort(store: ClusterStore, name: string): Promise<FinishedAbort | undefined> {
  const abort = (await readAborts(store)).find((each) => each.name === name);
  if (abort === undefined) return undefined;
  const { entry, changes } = abort;
  const values = await readValues(store, (await store.readState()).bundle);
  const replaced = targetsOf(changes.filter(({ outcome }) => outcome === 'replaced'));
  const discarded = targetsOf(changes.filter(({ outcome }) => outcome === 'abandoned'));
  const stage = OPERATION_STAGES.find((each) => each === entry.stage) ?? 'Pending';
  const operations = await store.listOperations();
  const response = operations.find((each) => tookPlaceOf(each, abort));
  const replacing = operations
    .filter((each) => isLeakResponse(each) && isUnderWay(each) && !isRefused(each))
    .flatMap((each) => targetsOfOperation(each));
  // A leak that was declared after this operation began is the matter of its own response.
  const startedAt = Date.parse(changes[0]?.startedAt ?? entry.time);
  const leaks = (await readLeaks(store))
    .filter(({ operation, listedAt }) => operation === name || Date.parse(listedAt) <= startedAt)
    .filter((leak) => recordedValue(leak) === values[leak.target]);
  const steps = [
    ...stepsAfterAbort(stage, discarded, store.directory),
    ...(discarded.includes('etcd') ? [REBOOT_STEP] : []),
    ...(replaced.length > 0 ? afterBundleChange(await readBundleFacts(store)) : []),
  ];
  return {
    time: entry.time,
    message: entry.message,
    discarded,
    replaced,
    leaked: targetsOf(leaks).filter((target) => !replacing.includes(target)),
    replacedBy: response?.metadata.name ?? '',
    // A leak response has its own closing steps, and replaces the credentials again.
    steps:
      response === undefined ? steps : steps.filter(({ restoresAccess }) => restoresAccess && isUnderWay(response)),
  };
}

function targetsOf(items: readonly { readonly target: Target }[]): Target[] {
  return TARGETS.filter((target) => items.some((item) => item.target === target));
}
