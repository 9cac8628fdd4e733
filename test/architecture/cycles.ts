import { importsOf, type Source } from './sources.ts';

/** Import cycles among the given files, type imports included, each as `a -> b -> a`. */
export function importCycles(sources: readonly Source[]): string[] {
  const imports = new Map(sources.map((source) => [source.path, new Set(importsOf(source))]));
  const finished = new Set<string>();
  const cycles: string[] = [];

  function visit(path: string, trail: readonly string[]): void {
    if (finished.has(path)) return;
    if (trail.includes(path)) {
      cycles.push([...trail.slice(trail.indexOf(path)), path].join(' -> '));
      return;
    }
    for (const next of imports.get(path) ?? []) visit(next, [...trail, path]);
    finished.add(path);
  }

  for (const path of imports.keys()) visit(path, []);
  return cycles;
}
