/**
 * The first free suffix among the empty string, `-1`, `-2` and so on. `talosctl config merge` avoids name collisions in
 * the same way.
 */
export function firstSuffix(isFree: (suffix: string) => boolean): string {
  for (let count = 0; ; count += 1) {
    const suffix = count === 0 ? '' : `-${count}`;
    if (isFree(suffix)) return suffix;
  }
}
