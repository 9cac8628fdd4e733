import { MEASURED, type Span, type Timing } from '../simulator/index.ts';

/** The midpoint of the boot times that were measured on real components, in seconds. */
const MEASURED_BOOT_S = (MEASURED.boot[0] + MEASURED.boot[1]) / 2_000;

const FASTEST_PACE = 0.2;

const SHORTEST_SHUTDOWN_MS = 1_000;

/**
 * The durations for a lab whose nodes boot in `bootSeconds`. They scale in proportion to those measured on real
 * components, so a boot time of 13 seconds gives real speed.
 */
export function labTiming(bootSeconds: number): Timing {
  const scale = bootSeconds / MEASURED_BOOT_S;
  const scaled = ([low, high]: Span): Span => [Math.round(low * scale), Math.round(high * scale)];
  const shutdown = scaled(MEASURED.shutdown);
  return {
    controllers: scaled(MEASURED.controllers),
    signing: scaled(MEASURED.signing),
    staticPodPoll: scaled(MEASURED.staticPodPoll),
    podStop: scaled(MEASURED.podStop),
    apiServerExit: scaled(MEASURED.apiServerExit),
    podStart: scaled(MEASURED.podStart),
    kubeletStart: scaled(MEASURED.kubeletStart),
    kubeletHealthy: scaled(MEASURED.kubeletHealthy),
    // Keep the shutdown long enough for clients to receive the reboot events, as on real nodes.
    shutdown: [Math.max(SHORTEST_SHUTDOWN_MS, shutdown[0]), Math.max(SHORTEST_SHUTDOWN_MS, shutdown[1])],
    boot: scaled(MEASURED.boot),
    etcdStart: scaled(MEASURED.etcdStart),
    podsAfterBoot: scaled(MEASURED.podsAfterBoot),
    eviction: scaled(MEASURED.eviction),
    // Limit the speed of the control loops. Very fast loops cost more than they save, and loops slower than
    // real ones would make clients that wait for them time out.
    pace: Math.min(1, Math.max(FASTEST_PACE, scale)),
  };
}
