import type { SecretsBundle } from '../../../pkg/bundle/index.ts';
import { type HeldSecret, leakedAmong } from '../../rotation/leaks.ts';
import { readLeaks } from '../../store/leaked-secrets.ts';
import { secretsInRecords } from '../leaks/declare.ts';
import { secretsInBundle } from '../leaks/held.ts';
import type { EngineStore } from '../ports.ts';

/** A secret of a source bundle that belongs to another cluster. */
export interface Taken extends HeldSecret {
  readonly problem: string;
}

/**
 * The secrets that a source would bring in, and that another registered cluster uses or has listed as leaked. A cluster
 * that cannot be read is skipped, so that it cannot stop the others.
 */
export async function takenByOthers(store: EngineStore, source: SecretsBundle): Promise<Taken[]> {
  const own = secretsInBundle((await store.readState()).bundle).map(({ fingerprint }) => fingerprint);
  const added = secretsInBundle(source).filter(({ fingerprint }) => !own.includes(fingerprint));
  const taken: Taken[] = [];
  for (const { name, store: other } of (await store.otherClusters?.()) ?? []) {
    const found = await sharedWith(other, added).catch(() => []);
    // Give no details about a cluster in another namespace. The user must not learn even that it has had a leak.
    const problem = (isLeaked: boolean): string =>
      name === undefined
        ? 'belongs to another registered cluster'
        : `${isLeaked ? 'has leaked from' : 'is in use on'} the cluster ${name}`;
    taken.push(
      ...found.map(({ secret, isLeaked }) => ({ ...secret, problem: `${problem(isLeaked)}. Generate a new one` })),
    );
  }
  return taken;
}

async function sharedWith(
  other: EngineStore,
  secrets: readonly HeldSecret[],
): Promise<{ secret: HeldSecret; isLeaked: boolean }[]> {
  const used = [...secretsInBundle((await other.readState()).bundle), ...(await secretsInRecords(other))];
  const leaked = await readLeaks(other);
  return secrets
    .map((secret) => ({ secret, isLeaked: leakedAmong(leaked, [secret]).length > 0 }))
    .filter(({ secret, isLeaked }) => isLeaked || used.some(({ fingerprint }) => fingerprint === secret.fingerprint));
}
