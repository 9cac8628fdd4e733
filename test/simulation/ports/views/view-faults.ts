import type { Random } from '../../../../internal/simulator/random.ts';
import type { World } from '../../../../internal/simulator/world.ts';

/**
 * What becomes of a reading of the Talos API. The first five are errors of that kind. `hung`: no
 * answer until the deadline. `slow`: the answer is nine tenths of the deadline old when it arrives. `throws`: an error
 * that is none of the client's. `hostile`: the configuration is a YAML alias bomb.
 */
export const TALOS_VIEWS = [
  'interrupted',
  'permission',
  'refused',
  'too-large',
  'malformed',
  'hung',
  'slow',
  'throws',
  'hostile',
] as const;

/**
 * What becomes of a request to an API server.
 *
 * - Reads: `throttled` (429 with Retry-After), `hung` and `slow` as above; `paged`: a page holds one object, which a
 *   server may do whatever the limit; `expired`: the same, and the last page is a 410; `cached`: whoever takes any
 *   version (`resourceVersion=0`) gets the first answer again.
 * - Writes: `invalid` (422), `webhook` (cannot be called), `mutated`: a webhook takes back what a patch does to `spec`.
 * - Both: `server-error`, `forbidden`; `opaque`: resource versions of objects are no numbers.
 */
export const KUBE_VIEWS = [
  'throttled',
  'hung',
  'slow',
  'paged',
  'expired',
  'cached',
  'invalid',
  'webhook',
  'mutated',
  'server-error',
  'forbidden',
  'opaque',
] as const;

/** For a while what our program is told is late, in part, or an error, although the cluster is as it was. */
export type ViewFault = {
  /** Virtual milliseconds, as `forMs`. */
  readonly at: number;
  readonly forMs: number;
  /** The machine that answers so; every one where absent. */
  readonly of?: string;
  /** Only calls that have this in their name: the method of the Talos client, or `GET /api/v1/nodes`. */
  readonly call?: string;
  /** Probability for each call. Where absent every one is met, and a run in which none was fails. */
  readonly share?: number;
} & (
  | { readonly what: 'talos-view'; readonly is: (typeof TALOS_VIEWS)[number] }
  | { readonly what: 'kube-view'; readonly is: (typeof KUBE_VIEWS)[number] }
);

/** Whether a happening is one of these. */
export function isViewFault(happening: { readonly what: string }): happening is ViewFault {
  return happening.what === 'talos-view' || happening.what === 'kube-view';
}

/** The faults of views of one run. */
export interface ViewFaults {
  readonly planned: readonly ViewFault[];
  /** Those that have met a call. */
  readonly fired: ReadonlySet<ViewFault>;
  /** The first that meets this call now, of those that `fits` takes; it has fired then. */
  meet<F extends ViewFault>(address: string, call: string, fits: (fault: ViewFault) => fault is F): F | undefined;
}

/** Each draws from a stream of its own, so that it meets the same calls when a shrunk plan has lost the others. */
export function createViewFaults(world: World, planned: readonly ViewFault[]): ViewFaults {
  const fired = new Set<ViewFault>();
  const streams = new Map<ViewFault, Random>(planned.map((each) => [each, world.random(`view/${each.at}`)]));

  function meets(fault: ViewFault, address: string, call: string): boolean {
    const sinceMs = world.clock.monotonic() - fault.at;
    if (sinceMs < 0 || sinceMs >= fault.forMs || !call.includes(fault.call ?? '')) return false;
    if (fault.of !== undefined && world.at(address)?.name !== fault.of) return false;
    return streams.get(fault)?.chance(fault.share ?? 1) === true;
  }

  return {
    planned,
    fired,
    meet(address, call, fits) {
      const fault = planned.filter(fits).find((each) => meets(each, address, call));
      if (fault === undefined || fired.has(fault)) return fault;
      fired.add(fault);
      world.trace(`${call} of ${world.at(address)?.name ?? address} is ${fault.is}`);
      return fault;
    },
  };
}
