import { Gauge, type Registry } from 'prom-client';

/** One series. It is left out if its value is NaN. */
export type Sample = readonly [labels: Record<string, string>, value: number];

/** Registers a gauge whose series are computed at each scrape, so a deleted object leaves none behind. */
export function registerGauge(
  registry: Registry,
  definition: { readonly name: string; readonly help: string; readonly labelNames: readonly string[] },
  samples: () => readonly Sample[],
): void {
  registry.registerMetric(
    new Gauge({
      ...definition,
      registers: [],
      collect() {
        this.reset();
        for (const [labels, value] of samples()) if (!Number.isNaN(value)) this.set(labels, value);
      },
    }),
  );
}

/** A timestamp in seconds since the epoch, or NaN. */
export function seconds(time: string | undefined): number {
  return Date.parse(time ?? '') / 1_000;
}
