import { createRandom } from '../../../internal/simulator/index.ts';

/** What happens to the directory or the nodes while the CLI is stopped. */
export type Mishap =
  | 'older-copy'
  | 'older-copy-aborted'
  | 'lost-directory'
  | 'escalation'
  | 'abort'
  | 'lost-control-plane'
  | 'excluded-worker-returns'
  | 'reverted-node';

/** One rotation through the real CLI and a real directory. */
export interface Journey {
  readonly seed: number;
  readonly controlPlanes: number;
  /** The options of `cluster rotate`. */
  readonly options: string;
  /** The rotation runs for `afterMs` before each mishap, or to its end. */
  readonly mishaps: readonly { readonly what: Mishap; readonly afterMs: number }[];
  /** The directory is copied after this share of the time before a mishap. */
  readonly copiedAt: number;
  readonly isFrugal: boolean;
}

/** Each with about the time that it takes for one control plane. */
const ROTATIONS: readonly (readonly [string, number])[] = [
  ['--all --compromised', 90_000],
  ['--all', 80_000],
  ['--only talos,kubernetes', 30_000],
  ['--only talos,etcd', 45_000],
  ['--only etcd-encryption,service-account', 35_000],
  ['--only talos,talos-token,bootstrap-token,cluster-identity', 15_000],
];

const DURING: readonly Mishap[] = ['older-copy', 'older-copy-aborted', 'lost-directory', 'escalation', 'abort'];

/** Draws a journey. A third of them have two mishaps. */
export function journeyOf(seed: number): Journey {
  const random = createRandom(seed, 'journey');
  const controlPlanes = random.pick([1, 3]);
  const [options, lastsMs] = random.pick(ROTATIONS);
  const during: readonly Mishap[] = [...DURING, ...(controlPlanes === 3 ? ['lost-control-plane' as const] : [])];
  const first = random.pick<Mishap>([...during, 'excluded-worker-returns', 'reverted-node']);
  const others =
    during.includes(first) && random.chance(0.45) ? [random.pick(during.filter((each) => each !== first))] : [];
  const mishaps = [first, ...others].map((what) => ({
    what,
    afterMs: random.between(1_000, (lastsMs * controlPlanes) / (1 + others.length)),
  }));
  return {
    seed,
    controlPlanes,
    options,
    mishaps,
    copiedAt: random.pick([0, 0.2, 0.5, 0.8]),
    isFrugal: random.chance(0.5),
  };
}
