/**
 * Memoizes `build`, because API objects are listed far more often than they change. One result is cached for each
 * `owner`, such as a simulated node, until a field of `facts` changes by identity. `build` sees only `facts`, so the
 * result cannot go stale. The result is deeply frozen, because callers share it.
 */
export function shared<Facts extends object, Made extends object>(
  build: (facts: Facts) => Made,
): (owner: object, facts: Facts) => Made {
  const kept = new WeakMap<object, { readonly facts: Facts; readonly made: Made }>();
  return (owner, facts) => {
    const last = kept.get(owner);
    if (last !== undefined && isSame(last.facts, facts)) return last.made;
    const made = frozen(build(facts));
    kept.set(owner, { facts, made });
    return made;
  };
}

/**
 * Memoizes `build` like `shared`, but equal inputs give the same object across all simulations, which would otherwise
 * each rebuild the same objects. The inputs must be JSON values.
 */
export function sharedByAll<Facts extends object, Made extends object>(
  build: (facts: Facts) => Made,
): (owner: object, facts: Facts) => Made {
  const made = new Map<string, Made>();
  return shared((facts) => {
    const key = JSON.stringify(facts);
    const known = made.get(key);
    if (known !== undefined) return known;
    const next = build(facts);
    if (made.size >= KEPT) made.clear();
    made.set(key, next);
    return next;
  });
}

/** Whether two records with the same keys hold the same values. */
function isSame<Facts extends object>(a: Facts, b: Facts): boolean {
  for (const key in a) if (a[key] !== b[key]) return false;
  return true;
}

/** Memoizes a function of one string. Its results are frozen. */
export function once<Made extends object>(build: (text: string) => Made): (text: string) => Made {
  const kept = new Map<string, Made>();
  return (text) => {
    const known = kept.get(text);
    if (known !== undefined) return known;
    const made = frozen(build(text));
    // There are usually few keys. Clear the cache if it grows anyway.
    if (kept.size >= KEPT) kept.clear();
    kept.set(text, made);
    return made;
  };
}

const KEPT = 1_000;

/** Deeply freezes a value and returns it. */
export function frozen<T>(value: T): T {
  if (typeof value !== 'object' || value === null || Object.isFrozen(value)) return value;
  if (Array.isArray(value)) for (const part of value) frozen(part);
  else for (const key in value) frozen(value[key]);
  return Object.freeze(value);
}
