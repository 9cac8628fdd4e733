import type { Random } from '../../../../internal/simulator/random.ts';
import type { World } from '../../../../internal/simulator/world.ts';

/**
 * The faults of a Talos API read. The first five are errors of that kind.
 * - `hung`: no answer arrives before the deadline.
 * - `slow`: the answer arrives after nine tenths of the deadline, and is that old.
 * - `throws`: the client throws an unexpected type of error.
 * - `hostile`: the config is a YAML alias bomb.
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
 * The faults of a request to an API server. Reads can be:
 * - `throttled`: a 429 with Retry-After.
 * - `hung` or `slow`: as for Talos.
 * - `paged`: each page holds one object, which a server may do whatever the limit.
 * - `expired`: as `paged`, but the last page is a 410.
 * - `cached`: a request for any version (`resourceVersion=0`) gets the first answer again.
 * Writes can be:
 * - `invalid`: a 422.
 * - `webhook`: a webhook cannot be called.
 * - `mutated`: a webhook undoes a patch's changes to `spec`.
 * Both can be `server-error`, `forbidden` or `opaque` (resource versions of objects are not numbers).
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

/** A view fault: for a while, the responses to Ichor are late, partial or errors, although the cluster is unchanged. */
export type ViewFault = {
  /** The start time. Like `forMs`, it is in virtual milliseconds. */
  readonly at: number;
  readonly forMs: number;
  /** The node whose responses are affected. Defaults to all nodes. */
  readonly of?: string;
  /** Limits the fault to calls whose name contains this text, such as a Talos client method or `GET /api/v1/nodes`. */
  readonly call?: string;
  /**
   * The probability that a call is affected. If absent, every matching call is, and the run fails if there was none.
   */
  readonly share?: number;
} & (
  | { readonly what: 'talos-view'; readonly is: (typeof TALOS_VIEWS)[number] }
  | { readonly what: 'kube-view'; readonly is: (typeof KUBE_VIEWS)[number] }
);

/** Whether an event is a `ViewFault`, which affects only the responses that Ichor gets. */
export function isViewFault(happening: { readonly what: string }): happening is ViewFault {
  return happening.what === 'talos-view' || happening.what === 'kube-view';
}

/** The faults that one run injects into the responses to Ichor. */
export interface ViewFaults {
  readonly planned: readonly ViewFault[];
  /** The faults that have affected at least one call. */
  readonly fired: ReadonlySet<ViewFault>;
  /** Returns the first fault that applies to this call now and that `fits` accepts, and marks it as fired. */
  meet<F extends ViewFault>(address: string, call: string, fits: (fault: ViewFault) => fault is F): F | undefined;
}

/**
 * Creates the response faults of a run. Each has its own random stream, so it affects the same calls after `shrink` has
 * removed other faults.
 */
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
