/** The characters that one cache holds before it evicts entries: about 2,000 single-certificate bundles. */
const LIMIT = 4 * 1024 * 1024;

/**
 * Wraps a parser in a least-recently-used cache, because every observation of a cluster reads the same few certificates
 * from the same nodes. Use it only for pure functions of public text, since entries outlive the caller.
 */
export function remembered<T>(read: (text: string) => T, limit = LIMIT): (text: string) => T {
  const kept = new Map<string, T>();
  let size = 0;
  return (text) => {
    const known = kept.get(text);
    if (known !== undefined) {
      // A Map keeps insertion order, so inserting again marks the entry as the most recently used.
      kept.delete(text);
      kept.set(text, known);
      return known;
    }
    const result = read(text);
    if (text.length > limit / 4) return result;
    kept.set(text, result);
    size += text.length;
    for (const oldest of kept.keys()) {
      if (size <= limit) break;
      kept.delete(oldest);
      size -= oldest.length;
    }
    return result;
  };
}
