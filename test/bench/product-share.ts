import type { Profiler } from 'node:inspector';
import { Session } from 'node:inspector/promises';

const ROOT = new URL('../../', import.meta.url).href;

/** Profiles `work`, and returns the share of its time that is spent in product code, from 0 to 1. */
export async function measureProductShare(work: () => Promise<unknown>): Promise<number> {
  const session = new Session();
  session.connect();
  try {
    await session.post('Profiler.enable');
    await session.post('Profiler.start');
    await work();
    return productShare((await session.post('Profiler.stop')).profile.nodes, ROOT);
  } finally {
    session.disconnect();
  }
}

/**
 * Returns the share of samples whose innermost engine or simulator frame belongs to the engine. Time in packages and in
 * Node.js counts for their caller. Samples with no such caller (garbage collection, promise scheduling) count for the
 * simulator, so the result is a lower bound. The first node is the root of the profile, and `root` is the URL of the
 * repository.
 */
export function productShare(nodes: readonly Profiler.ProfileNode[], root: string): number {
  const byId = new Map(nodes.map((node) => [node.id, node]));
  function samplesOf(node: Profiler.ProfileNode | undefined, isCalledByProduct: boolean): number {
    if (node === undefined) return 0;
    const { url } = node.callFrame;
    const isProduct = url.startsWith(`${root}internal/`)
      ? !url.startsWith(`${root}internal/simulator/`)
      : isCalledByProduct && !url.startsWith(`${root}test/`);
    const own = isProduct ? (node.hitCount ?? 0) : 0;
    return (node.children ?? []).reduce((sum, id) => sum + samplesOf(byId.get(id), isProduct), own);
  }
  return samplesOf(nodes[0], false) / nodes.reduce((sum, { hitCount = 0 }) => sum + hitCount, 0);
}
