import { join } from 'node:path';
import { TARGETS, type TalosOperation } from '../../../api/v1alpha1/index.ts';
import { isKubeError } from '../../../pkg/kube/index.ts';
import { secretsInRecords, strandedSecrets } from '../../engine/leaks/declare.ts';
import { secretsInBundle } from '../../engine/leaks/held.ts';
import { type RecordedLeak, recordLeak } from '../../engine/leaks/record.ts';
import { leakedAmong } from '../../rotation/leaks.ts';
import { isLeakResponse } from '../../rotation/queue.ts';
import type { ClusterStore } from '../../store/index.ts';
import { LEAKED_ANNOTATION, LEAKED_SECRETS_DOCUMENT, readLeaks } from '../../store/leaked-secrets.ts';
import type { ClusterContext } from '../cluster-view.ts';
import { OperationError } from '../error.ts';
import { draftOperation } from '../operations.ts';
import { type RotationRequest, specOf } from '../request.ts';

/** Marks a leak response that installs the secrets of an earlier one, from a record whose operation is gone. */
const FINISHES_ANNOTATION = 'ichor.maesh.dev/finishes-earlier-response';

/** Records the leak that a request declares, before its admission. Returns nothing if it listed no secret. */
export async function declareRequest(
  cluster: ClusterContext,
  request: RotationRequest,
  name: string,
): Promise<RecordedLeak | undefined> {
  if (!request.rotation?.compromised) return undefined;
  const draft = draftOperation(specOf(request), cluster.clock.now());
  // If the caller may not write the store's Secrets, the controller records the leak when it sees the operation.
  return recordLeak(cluster, { ...draft, metadata: { ...draft.metadata, name } }, request.source).catch(
    (error: unknown) => (isKubeError(error, 'forbidden') ? undefined : Promise.reject(error)),
  );
}

/** Says what a declaration has recorded. */
export function recordedLines({ targets, sparesRecord, mayBeOutdated }: RecordedLeak): string[] {
  const names = targets.length === TARGETS.length ? 'all nine secrets' : targets.join(', ');
  const again =
    'The unfinished rotation answers an earlier leak. If the secrets have leaked again since it started, let it finish, and then rotate all secrets after a leak again.';
  return [
    `Recorded the leak of ${names}.${mayBeOutdated ? '' : ' The status reports it until they are replaced.'}`,
    ...(sparesRecord ? [again] : []),
  ];
}

/** What to do about a recorded leak whose response did not start. */
export function unansweredLines({ mayBeOutdated }: RecordedLeak, { directory }: ClusterStore): string[] {
  const list = directory
    ? join(directory, 'documents', LEAKED_SECRETS_DOCUMENT)
    : 'the Secret CLUSTER.document.leaked-secrets-yaml';
  const repeat =
    'This bundle may not be the current one, so Ichor cannot tell whether it recorded every leaked secret. Pull or import any newer bundle, and repeat the same request, unless someone has already responded to this leak.';
  return [
    ...(mayBeOutdated ? [repeat] : []),
    `To withdraw a false alarm, delete ${list} and the ConfigMap kube-system/ichor-leaked-secrets. That can forget earlier leaks too.`,
  ];
}

/** Declares the leak of a request, and starts its response. A refusal then also says what was recorded. */
export async function whileDeclared<T>(
  cluster: ClusterContext,
  request: RotationRequest,
  name: string,
  start: () => Promise<T>,
): Promise<T> {
  const recorded = await declareRequest(cluster, request, name);
  return start().catch((error: unknown) => {
    if (recorded === undefined || !(error instanceof OperationError)) throw error;
    const lines = [error.advice ?? [], recordedLines(recorded), unansweredLines(recorded, cluster.store)];
    throw new OperationError(error.exit, error.message, lines.flat().join('\n'), error);
  });
}

/** A request as it is declared if the bundle that it rotates to cannot be used. */
export function withUnreadSource(request: RotationRequest): RotationRequest {
  return { ...request, targets: request.targets ?? TARGETS, rotation: { ...request.rotation, to: {} } };
}

/** The annotation that carries the warning about an earlier response to the summary, when its record is gone. */
export async function earlierResponseAnnotation(
  store: ClusterStore,
  response: Pick<TalosOperation, 'spec'>,
): Promise<Record<string, string>> {
  const stranded = isLeakResponse(response) ? await strandedSecrets(store, draftOperation(response.spec, 0)) : [];
  const leaked = stranded.length > 0 ? await readLeaks(store) : [];
  const isSpared = leaked.length > 0 && stranded.some((each) => leakedAmong(leaked, [each]).length === 0);
  return isSpared ? { [FINISHES_ANNOTATION]: 'true' } : {};
}

/** The summary's warning for an operation with that annotation. */
export function earlierResponseWarning({ metadata }: TalosOperation): string[] {
  const warning =
    'This finished the response to an earlier leak. If the secrets have leaked again since that began, respond again for all secrets: the status cannot tell.';
  return FINISHES_ANNOTATION in metadata.annotations ? [warning] : [];
}

/** The annotation through which git carries a leak to every clone of a cluster directory. */
export async function leakAnnotation(
  store: ClusterStore,
  response: Pick<TalosOperation, 'spec'>,
  name: string,
): Promise<Record<string, string>> {
  if (store.directory === undefined || !isLeakResponse(response)) return {};
  const leaked = await readLeaks(store);
  const { bundle } = await store.readState();
  const current = leakedAmong(leaked, [...secretsInBundle(bundle), ...(await secretsInRecords(store))]);
  return {
    [LEAKED_ANNOTATION]: JSON.stringify(leaked.filter((each) => each.operation === name || current.includes(each))),
  };
}
