import type { TalosOperation } from '../../../api/v1alpha1/index.ts';
import { hurryingResponse } from '../../operations/recovery/hurry.ts';
import { isHandOffComplete } from '../../rotation/owner-steps/before-switch.ts';
import type { ClusterStore } from '../../store/index.ts';
import type { Ask, CliEnvironment } from '../environment.ts';

const POLL_MS = 1_000;

interface Prompt {
  readonly after: CliEnvironment['after'];
  readonly ask: Ask;
  readonly store: ClusterStore;
  readonly question: string;
}

/**
 * Asks whether to complete the hand-off. If someone settles that elsewhere, the prompt ends, and the result says why.
 * Nothing runs a directory's operation while this process waits for an answer.
 */
export async function askToSwitch(
  { ask, after, store, question }: Prompt,
  operation: TalosOperation,
): Promise<boolean | { readonly settled: string }> {
  const over = new AbortController();
  let settled: string | undefined;
  let timer: Disposable | undefined;
  // The store may be an API server that is unavailable for a moment.
  const look = (): Promise<string | undefined> => whySettled(store, operation).catch(() => undefined);
  async function poll(): Promise<void> {
    settled ??= await look();
    if (settled !== undefined) over.abort();
    if (!over.signal.aborted) timer = after?.(POLL_MS, () => void poll());
  }
  try {
    await poll();
    const answer = settled === undefined && (await ask.confirm(question, over.signal));
    settled ??= await look();
    return settled === undefined ? answer : { settled };
  } catch (error) {
    if (settled === undefined) throw error;
    return { settled };
  } finally {
    over.abort();
    timer?.[Symbol.dispose]();
  }
}

async function whySettled(store: ClusterStore, { metadata }: TalosOperation): Promise<string | undefined> {
  const now = await store.readOperation(metadata.name);
  if (now?.metadata.uid !== metadata.uid || now.metadata.deletionTimestamp !== undefined)
    return 'The rotation was aborted elsewhere.';
  if (isHandOffComplete(now) || now.status.stage !== 'AwaitingCredentials')
    return `The hand-off was completed elsewhere, so the rotation continues${now.spec.paused ? ' once it is resumed' : ''}.`;
  const response = await hurryingResponse(store, now);
  return response && `The leak response ${response.metadata.name} is ending this rotation.`;
}
