/** The fields of all these objects in one. Later ones win. */
export function merged<T extends object>(parts: readonly (T | undefined)[]): T {
  return Object.fromEntries(parts.flatMap((part) => Object.entries(part ?? {}))) as T;
}
