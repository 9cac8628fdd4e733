import { API_VERSION } from '../../../api/v1alpha1/index.ts';
import type { OperationResource, Resource } from '../../../api/v1alpha1/resources/index.ts';
import { someNames } from '../../rotation/names.ts';
import type { ControllerContext } from '../context.ts';
import { pause } from '../queue.ts';
import { crdGaps, type PublishedSchemas } from './compare.ts';
import { howToApplyCrds } from './install.ts';

/** How soon outdated CRDs are checked again, and the work that waits for them is retried. */
export const CRD_RECHECK_MS = 3_000;
const AFTER_ERROR_MS = 30_000;

/** Tracks whether the installed CRDs can store everything that this release writes. */
export interface CrdCheck {
  /** Resolves after the first attempt to read the CRDs. */
  readonly tried: Promise<void>;
  /** Why the controller cannot work with the installed CRDs, and how to fix that. */
  problem(): string | undefined;
}

/**
 * Reads the CRD schemas from the API server's OpenAPI document, which needs no cluster-wide permission. If the document
 * cannot be read, the last result is kept. With no result yet, the CRDs are assumed current: a proxy may hide the
 * document, and strict writes still prevent data loss.
 */
export function startCrdCheck(context: ControllerContext): CrdCheck {
  const { client, clock, signal, log, resyncMs, clusters, operations, events } = context;
  let problem: string | undefined;
  let hasPassed = false;
  let lastError: string | undefined;
  const warned = new Set<string>();

  function warn(object: Resource): void {
    if (problem === undefined || warned.has(object.metadata.uid)) return;
    warned.add(object.metadata.uid);
    events.record(object, { type: 'Warning', reason: 'CRDsOutdated', note: problem });
  }
  const warnUnfinished = (operation: OperationResource): void => {
    if (operation.status?.phase !== 'Completed') warn(operation);
  };
  clusters.onChange(warn);
  operations.onChange(warnUnfinished);

  async function check(): Promise<number> {
    const path = `/openapi/v3/apis/${API_VERSION}`;
    const published = await client.request<PublishedSchemas>({
      method: 'GET',
      path,
      doing: 'read the schemas',
      signal,
    });
    if (published.components === undefined) throw new Error(`${path} is not an OpenAPI document`);
    const { kinds, fields } = crdGaps(published);
    // Ignore missing kinds once the check has passed. An API server that has just restarted, as in a rotation,
    // publishes the kinds one by one.
    const gaps = [...(hasPassed ? [] : kinds), ...fields];
    const before = problem;
    problem = gaps.length > 0 ? problemText(gaps) : undefined;
    if (problem === undefined) {
      hasPassed = true;
      warned.clear();
      return resyncMs;
    }
    if (problem !== before) log.warn(`not ready: ${problem}`);
    clusters.list().forEach(warn);
    operations.list().forEach(warnUnfinished);
    return CRD_RECHECK_MS;
  }

  const attempt = (): Promise<number> =>
    check().catch((error: unknown) => {
      if (!signal.aborted && lastError !== String(error)) log.warn('cannot check the CRDs', { error: String(error) });
      lastError = String(error);
      return problem === undefined ? AFTER_ERROR_MS : CRD_RECHECK_MS;
    });

  async function follow(firstWaitMs: number): Promise<void> {
    await pause(clock, firstWaitMs, signal);
    while (!signal.aborted) await pause(clock, await attempt(), signal);
  }

  return { tried: attempt().then((waitMs) => void follow(waitMs)), problem: () => problem };
}

function problemText(gaps: readonly string[]): string {
  return `the installed CRDs are outdated (${someNames(gaps)}). ${howToApplyCrds()}`;
}
