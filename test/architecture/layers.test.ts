import { describe, expect, it } from 'vitest';
import { importCycles } from './cycles.ts';
import { layerViolations } from './layers.ts';
import { purityViolations } from './purity.ts';
import { readSources, type Source, withoutTypeImports } from './sources.ts';

const PRODUCT = ['api', 'pkg', 'internal', 'cmd', 'ui'];

function aFile(path: string, text: string): Source {
  return { path, text };
}

describe('the layer check', () => {
  it('finds no forbidden import in the repository', () => {
    expect(layerViolations(readSources([...PRODUCT, 'test']))).toEqual([]);
  });

  it('reports the file and the import when a package imports the engine', () => {
    const found = layerViolations([
      aFile('pkg/pki/ca.ts', "import { decide } from '../../internal/rotation/ca/decide.ts';"),
    ]);

    expect(found).toEqual([
      'pkg/pki/ca.ts: imports internal/rotation/ca/decide.ts; pkg/pki may import only pkg/pki, node-forge, @peculiar/x509, reflect-metadata',
    ]);
  });

  it('refuses forbidden dynamic imports and re-exports', () => {
    const found = layerViolations([
      aFile(
        'api/v1alpha1/x.ts',
        "const a = await import('../../pkg/pki/index.ts');\nexport { b } from '../../cmd/ichor/main.ts';",
      ),
    ]);

    expect(found).toHaveLength(2);
  });

  it('refuses a file in a folder that belongs to no layer', () => {
    expect(layerViolations([aFile('internal/misc/x.ts', '')])).toEqual([
      'internal/misc/x.ts: belongs to no layer; add its folder to LAYERS in test/architecture/layers.ts',
    ]);
  });

  it('finds no product code that imports test helpers', () => {
    expect(
      layerViolations([aFile('internal/store/x.ts', "import { aCluster } from '../../test/builders/cluster.ts';")]),
    ).toHaveLength(1);
  });
});

describe('import cycles', () => {
  it('do not exist anywhere at run time', () => {
    expect(importCycles(readSources(PRODUCT).map(withoutTypeImports))).toEqual([]);
  });

  it('do not exist even among types in the CLI, the engine, the use cases, the controller or the server', () => {
    const sources = readSources(['internal']).filter(({ path }) =>
      /^internal\/(cli|engine|operations|controller|server)\//.test(path),
    );

    expect(importCycles(sources)).toEqual([]);
  });

  it('are reported with their files, even if only a type import closes the cycle', () => {
    const found = importCycles([
      aFile('x/a.ts', "import { b } from './b.ts';"),
      aFile('x/b.ts', "import type { A } from './a.ts';"),
    ]);

    expect(found).toEqual(['x/a.ts -> x/b.ts -> x/a.ts']);
  });
});

describe('the purity check', () => {
  it('finds no use of the clock, randomness, environment, files, network or timers in the pure core', () => {
    const core = readSources(['internal/rotation', 'api/v1alpha1', 'pkg/kube/products']).filter(
      (source) => !source.path.endsWith('.test.ts'),
    );

    expect(purityViolations(core)).toEqual([]);
  });

  it.each([
    ['const now = Date.now();', 'uses Date.now; time is in the observation (observation.now)'],
    ['const now = new Date();', 'uses new Date(); time is in the observation (observation.now)'],
    ['const r = Math.random();', 'uses Math.random; new material comes from the shell, through the record'],
    ['const d = process.env.X;', 'uses process; pass settings as parameters'],
    ['setTimeout(f, 1);', 'uses setTimeout; waiting is a value: return a wait decision with recheckAfterMs'],
    ['export async function f() {}', 'uses async; the core is synchronous'],
  ])('refuses pure code that contains %s', (text, message) => {
    expect(purityViolations([aFile('internal/rotation/x.ts', text)])).toEqual([`internal/rotation/x.ts:1: ${message}`]);
  });

  it('refuses pure code that imports a Node.js module', () => {
    expect(purityViolations([aFile('internal/rotation/x.ts', "import { readFileSync } from 'node:fs';")])).toEqual([
      'internal/rotation/x.ts: imports node:fs; the pure core imports no Node module',
    ]);
  });

  it('ignores forbidden words in comments and strings', () => {
    const text = "// the process waits\nconst message = 'the process of fetch';";

    expect(purityViolations([aFile('internal/rotation/x.ts', text)])).toEqual([]);
  });
});
