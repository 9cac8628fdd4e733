import { readRootCaText } from '../../../pkg/kube/auth/root-ca.ts';
import type { KubeClient, PodGroup, PodObject } from '../../../pkg/kube/index.ts';
import { emptyDirPath, isOwnFile } from '../../../pkg/kube/workloads/empty-dirs.ts';
import { rootCaPaths } from '../../../pkg/kube/workloads/pods.ts';
import type { TalosMachine } from '../../../pkg/talos/index.ts';
import { createLimiter, type Limiter } from '../reach/limit.ts';
import type { MachineRef, Session } from '../session.ts';
import { readingOf } from '../unknown.ts';
import type { Declared } from './declared.ts';
import { type Candidate, type Listings, podsToList } from './held-data.ts';

const PODS_PER_WORKLOAD = 3;
const PODS_AT_ONCE = 8;

/** How old a listing that found no file may be when a restart or a reboot relies on it. */
export const LISTING_FRESH_MS = 10_000;

/** A ConfigMap is no larger. */
const MAX_CA_BYTES = 1_048_576;

interface Listing {
  readonly at: number;
  readonly volumes: readonly string[];
  /** Whether a file was found. That holds for as long as the pod does. */
  readonly isFinal: boolean;
}

/** The nodes whose files may be read, and the time. */
export interface Look {
  readonly machines: readonly MachineRef[];
  readonly now: number;
}

/** Reads pods' volumes through Talos, and remembers what it found. */
export class PodFiles {
  /** When Ichor last had a pod's volumes refreshed, by its UID. */
  readonly refreshedAt: Map<string, number> = new Map();
  readonly listings: Listings = (uid) => this.#listed.get(uid)?.volumes;
  readonly #listed: Map<string, Listing> = new Map();
  readonly #inTurn: Limiter = createLimiter(PODS_AT_ONCE);
  readonly #session: Pick<Session, 'talos'> | undefined;

  constructor(session: Pick<Session, 'talos'> | undefined) {
    this.#session = session;
  }

  /** Lists the emptyDirs of a few of a workload's pods, unless that was done within `maxAgeMs`. */
  async list(group: PodGroup, declared: Declared | undefined, look: Look, maxAgeMs: number): Promise<void> {
    // Once the owner has answered for the others, a pod that was found empty must be found so again.
    const rank = ({ uid, isGivenUp }: Candidate): number => (this.#listed.has(uid) ? 0 : 1 + Number(isGivenUp));
    const due = podsToList(group, declared)
      .toSorted((a, b) => rank(a) - rank(b) || a.createdAt - b.createdAt)
      .slice(0, PODS_PER_WORKLOAD)
      .filter(({ uid }) => {
        const last = this.#listed.get(uid);
        return last === undefined || (!last.isFinal && Math.abs(look.now - last.at) >= maxAgeMs);
      });
    await Promise.all(due.map((pod) => this.#inTurn(() => this.#listPod(pod, look))));
  }

  /** Whether each `ca.crt` of a pod has the ConfigMap's current content. `undefined` if one cannot be read. */
  async hasCurrentCa(client: KubeClient, pod: PodObject, { machines }: Look): Promise<boolean | undefined> {
    const wanted = await readingOf(() => readRootCaText(client, pod.metadata.namespace ?? ''));
    if (!wanted.known || wanted.value === undefined) return undefined;
    const files = await this.#onNode(machines, pod.spec.nodeName, (talos) =>
      Promise.all(rootCaPaths(pod).map((path) => talos.readFile(path, { maxBytes: MAX_CA_BYTES }))),
    );
    return files?.length ? files.every((file) => file.toString() === wanted.value) : undefined;
  }

  async #listPod(pod: Candidate, { machines, now }: Look): Promise<void> {
    const { others, node } = pod.emptyDirs;
    const found = await Promise.all(
      others.map((volume) => this.#onNode(machines, node, (talos) => hasOwnFile(talos, pod, volume))),
    );
    const volumes = others.filter((_, index) => found[index] !== false);
    this.#listed.set(pod.uid, { at: now, volumes, isFinal: found.includes(true) });
  }

  async #onNode<T>(
    machines: readonly MachineRef[],
    node: string | undefined,
    work: (talos: TalosMachine) => Promise<T>,
  ): Promise<T | undefined> {
    const [session, machine] = [this.#session, machines.find(({ name }) => name === node)];
    const reading = session && machine && (await readingOf(() => session.talos(machine, work)));
    return reading?.known ? reading.value : undefined;
  }
}

async function hasOwnFile(talos: TalosMachine, { uid, emptyDirs }: Candidate, volume: string): Promise<boolean> {
  for await (const file of talos.filesBelow(emptyDirPath(uid, volume)))
    if (isOwnFile(emptyDirs, volume, file)) return true;
  return false;
}
