import { describe, expect, it } from 'vitest';
import { TARGETS } from '../../api/v1alpha1/index.ts';
import { readSources, type Source, withoutComments } from './sources.ts';

/** Finds engine code outside `targets/` that branches on the name of a target. */
function targetNamesOutside(sources: readonly Source[]): string[] {
  const names = TARGETS;
  return sources
    .filter((source) => !source.path.startsWith('internal/rotation/ca/targets/') && !source.path.endsWith('.test.ts'))
    .filter(
      (source) => !/^internal\/rotation\/(access|clients|keys|join|newer-talos|source)\/targets\.ts$/.test(source.path),
    )
    .flatMap((source) =>
      names
        .filter((name) => withoutComments(source.text).includes(`'${name}'`))
        .map((name) => `${source.path}: names the target ${name}; make it a property of the descriptor`),
    );
}

describe('the check for hard-coded rotation targets', () => {
  it('finds no engine code outside targets/ that branches on the name of a target', () => {
    expect(targetNamesOutside(readSources(['internal/rotation']))).toEqual([]);
  });

  it('detects a comparison with a target name', () => {
    const found = targetNamesOutside([
      { path: 'internal/rotation/pass.ts', text: "if (target.name === 'etcd') return;" },
    ]);

    expect(found).toEqual(['internal/rotation/pass.ts: names the target etcd; make it a property of the descriptor']);
  });
});
