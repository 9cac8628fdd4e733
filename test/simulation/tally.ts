/** A known limit of the product, which a search may draw again. */
export interface Limit<Failure> {
  /**
   * Whether a failure is this limit. Name the check and the cause: whatever else the predicate accepts is hidden from
   * the nightly search.
   */
  readonly meets: (failure: Failure) => boolean;
}

/** Known limits by name. */
export type Limits<Failure> = Readonly<Record<string, Limit<Failure>>>;

/** Returns the name of the first known limit that a failure meets. */
export function limitOf<Failure>(limits: Limits<Failure>, failure: Failure): string | undefined {
  return Object.keys(limits).find((name) => limits[name].meets(failure));
}

/** Counts the runs of a search that failed, apart from those that only met known limits. */
export class Tally<Failure> {
  /** The number of runs with a failure that meets no limit. Any of them fails the search. */
  failed = 0;
  readonly #limits: Limits<Failure>;
  readonly #seeds = new Map<string, number[]>();

  constructor(limits: Limits<Failure>) {
    this.#limits = limits;
  }

  /** Records the failures of one run, and returns those that meet no limit. */
  add(seed: number, failures: readonly Failure[]): Failure[] {
    const names = failures.map((failure) => limitOf(this.#limits, failure));
    for (const name of new Set(names)) {
      if (name !== undefined) this.#seeds.set(name, [...(this.#seeds.get(name) ?? []), seed]);
    }
    const unknown = failures.filter((_, index) => names[index] === undefined);
    if (unknown.length > 0) this.failed += 1;
    return unknown;
  }

  /** One line for each limit that was met, with the seeds that met it. */
  lines(): string[] {
    return [...this.#seeds].map(([name, seeds]) => `known limit, ${seeds.length} × ${name} (seed ${seeds.join(', ')})`);
  }
}
