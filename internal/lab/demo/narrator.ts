import type { OperationResourceStatus } from '../../../api/v1alpha1/resources/index.ts';
import type { World } from '../../simulator/index.ts';

/** How long a rotation was in one stage. */
export interface StageTime {
  readonly stage: string;
  readonly ms: number;
}

/** Prints the progress of an operation, and points out what changes in the two clusters. */
export interface Narrator {
  /** Takes each version of the operation's status, and the names of the files that the bundle Secret then holds. */
  observe(status: OperationResourceStatus, files: readonly string[]): void;
  pointOut(text: string): void;
  /** The time spent in each stage, including the current one. */
  stages(): StageTime[];
}

/** Creates a narrator for the lab `world`, whose bundle is in the Secret named `secret`. */
export function createNarrator(world: World, secret: string, say: (line: string) => void): Narrator {
  const start = performance.now();
  const begun: { readonly stage: string; readonly at: number }[] = [];
  const reasons = new Set<string>();
  const bootIds = new Map(world.machines().map(({ name, bootId }) => [name, bootId]));
  let knownFiles: readonly string[] = ['secrets.yaml'];
  let authentication = authenticationOf(world);

  const print = (text: string): void =>
    say(`${((performance.now() - start) / 1_000).toFixed(0).padStart(4)}s  ${text}`);
  const pointOut = (text: string): void => print(`* ${text}`);

  function progress({ stage, reason }: OperationResourceStatus): void {
    if (stage !== begun.at(-1)?.stage) {
      begun.push({ stage, at: performance.now() });
      reasons.clear();
      print(`Stage ${stage}`);
    } else if (!reasons.has(reason)) print(`  ${reason}`);
    reasons.add(reason);
  }

  function bundleFiles(files: readonly string[]): void {
    const added = files.filter((file) => !knownFiles.includes(file));
    const removed = knownFiles.filter((file) => !files.includes(file));
    if (added.length > 0) pointOut(`The Secret ${secret} now also holds ${added.join(', ')}`);
    if (removed.length > 0) pointOut(`The Secret ${secret} no longer holds ${removed.join(', ')}`);
    knownFiles = files;
  }

  function reboots(): void {
    for (const { name, bootId } of world.machines()) {
      const before = bootIds.get(name) ?? bootId;
      if (before !== bootId) pointOut(`${name} rebooted: boot ID ${before} -> ${bootId}`);
      bootIds.set(name, bootId);
    }
  }

  function authenticationReset(): void {
    const [before, now] = [authentication, authenticationOf(world)];
    if (before && now && before.uid !== now.uid)
      pointOut(`extension-apiserver-authentication was reset: it had ${before.cas} CAs, and now has ${now.cas}`);
    authentication = now ?? before;
  }

  return {
    pointOut,
    observe(status, files) {
      reboots();
      authenticationReset();
      bundleFiles(files);
      progress(status);
    },
    stages: () =>
      begun.map(({ stage, at }, index) => ({
        stage,
        ms: Math.round((begun[index + 1]?.at ?? performance.now()) - at),
      })),
  };
}

function authenticationOf({ kubernetes }: World): { readonly uid: string; readonly cas: number } | undefined {
  const map = kubernetes.authentication;
  return map && { uid: map.uid, cas: map.client.length + map.requestheader.length };
}
