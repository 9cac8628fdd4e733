import { importsOf, type Source, withoutTypeImports } from './sources.ts';

/** The folders of the use-case layer (`internal/operations`) and of every layer below it. */
const USE_CASES = [
  'internal/operations',
  'internal/engine',
  'internal/rotation',
  'internal/policy',
  'internal/store',
  'internal/telemetry',
  'api',
  'pkg',
];

/** The imports that each layer may use, by path prefix. The longest prefix that matches a file applies. */
export const LAYERS: Readonly<Record<string, readonly string[]>> = {
  api: ['api', 'zod'],
  'api/generate': ['api', 'zod', 'yaml'],
  proto: ['proto'],
  'pkg/clock': ['pkg/clock'],
  'pkg/errors': ['pkg/errors'],
  'pkg/etcd': [
    'pkg/etcd',
    'pkg/net',
    'pkg/pki',
    'proto',
    '@grpc/grpc-js',
    '@bufbuild/protobuf',
    '@marcbachmann/cel-js',
    '@noble/ciphers',
  ],
  'pkg/files': ['pkg/files'],
  'pkg/yaml': ['pkg/yaml', 'yaml'],
  'pkg/pki': ['pkg/pki', 'node-forge', '@peculiar/x509', 'reflect-metadata'],
  'pkg/bundle': ['pkg/bundle', 'pkg/errors', 'pkg/yaml', 'pkg/pki', 'yaml', 'zod', 'age-encryption'],
  'pkg/machineconfig': ['pkg/machineconfig', 'pkg/pki', 'pkg/yaml', 'yaml'],
  'pkg/net': ['pkg/net', 'pkg/errors', 'socks'],
  'pkg/talos': [
    'pkg/talos',
    'pkg/errors',
    'pkg/files',
    'pkg/yaml',
    'pkg/net',
    'pkg/pki',
    'pkg/clock',
    'proto',
    '@grpc/grpc-js',
    '@bufbuild/protobuf',
    'yaml',
  ],
  'pkg/kube/products': ['pkg/kube/products'],
  'pkg/kube': [
    'pkg/kube',
    'pkg/errors',
    'pkg/yaml',
    'pkg/net',
    'pkg/pki',
    'pkg/clock',
    '@kubernetes/client-node',
    'ws',
    'yaml',
  ],
  'internal/rotation': [
    'internal/rotation',
    'api',
    'pkg/pki',
    'pkg/machineconfig',
    'pkg/kube/products',
    'pkg/kube/workloads/owner-name.ts',
    'pkg/net/address.ts',
  ],
  'internal/telemetry': ['internal/telemetry', 'api', 'pkg', 'pino'],
  'internal/store': ['internal/store', 'api', 'pkg', 'internal/rotation', '@kubernetes/client-node', 'zod', 'yaml'],
  'internal/engine': ['internal/engine', 'internal/rotation', 'internal/store', 'internal/telemetry', 'api', 'pkg'],
  'internal/policy': ['internal/policy', 'api', 'pkg/pki', 'croner'],
  'internal/operations': [...USE_CASES, 'yaml', 'zod', 'jose'],
  'internal/controller': ['internal/controller', ...USE_CASES, '@kubernetes/client-node', 'prom-client', 'zod'],
  'internal/server': ['internal/server', ...USE_CASES, 'proto', '@connectrpc', '@bufbuild/protobuf'],
  'internal/simulator': [
    'internal/simulator',
    'api',
    'pkg',
    'yaml',
    '@bufbuild/protobuf',
    '@marcbachmann/cel-js',
    '@noble/ciphers',
  ],
  'internal/lab': [
    'internal/lab',
    'internal/simulator',
    'internal/store',
    'api',
    'pkg',
    'proto',
    '@grpc/grpc-js',
    '@marcbachmann/cel-js',
    'ajv',
    'jsonpath-plus',
    'yaml',
  ],
  // `internal/lane` verifies a rotation from outside: it starts `ichor`, and shares only public code with it.
  'internal/lane': ['internal/lane', 'api', 'pkg'],
  'internal/cli': [
    'internal/cli',
    'internal/controller',
    'internal/server',
    'internal/lane',
    ...USE_CASES,
    'commander',
    'yaml',
  ],
  'internal/cli/commands/lab': ['internal', 'api', 'pkg', 'commander', 'yaml'],
  'internal/demo': ['internal', 'api', 'pkg', 'yaml'],
  ui: [
    'ui',
    'vite',
    'proto/generated/ichor',
    'api/v1alpha1/outage.ts',
    'api/v1alpha1/targets.ts',
    '@connectrpc',
    '@bufbuild/protobuf',
    'react',
    'react-dom',
    'react-aria-components',
  ],
  cmd: ['cmd', 'internal', 'api', 'pkg', 'reflect-metadata'],
  test: ['test', 'internal', 'api', 'pkg', 'proto', 'cmd', '*'],
};

/** Where a layer may also take types from. Such an import loads no code, so decisions stay pure. */
const TYPES_ONLY: Readonly<Record<string, readonly string[]>> = { 'internal/rotation': ['pkg/kube/nodes'] };

/** Packages that only test files beside the source may import. */
const TEST_ONLY = ['vitest', 'fast-check', 'test/builders', 'test/support'];

/** Every import that the table does not allow, one sentence each. */
export function layerViolations(sources: readonly Source[]): string[] {
  const violations: string[] = [];
  for (const source of sources) {
    const layer = longestPrefix(source.path);
    if (layer === undefined) {
      violations.push(`${source.path}: belongs to no layer; add its folder to LAYERS in test/architecture/layers.ts`);
      continue;
    }
    // A test file may import test helpers and test-only packages, besides what its layer allows.
    const isTest = source.path.endsWith('.test.ts');
    const allowed = [
      ...(LAYERS[layer] ?? []),
      ...(isTest ? [...TEST_ONLY, 'pkg', 'pino', 'yaml', 'node-forge', '@peculiar/x509', 'jose'] : []),
    ];
    const loaded = importsOf(withoutTypeImports(source));
    for (const imported of importsOf(source)) {
      if (!loaded.includes(imported) && TYPES_ONLY[layer]?.some((each) => imported.startsWith(`${each}/`))) continue;
      if (imported.startsWith('node:')) continue;
      if (!allowed.some((prefix) => prefix === '*' || imported === prefix || imported.startsWith(`${prefix}/`))) {
        violations.push(`${source.path}: imports ${imported}; ${layer} may import only ${allowed.join(', ')}`);
      }
    }
  }
  return violations;
}

function longestPrefix(path: string): string | undefined {
  return Object.keys(LAYERS)
    .filter((prefix) => path.startsWith(`${prefix}/`) || path.startsWith(`${prefix}-`) || path === prefix)
    .sort((a, b) => b.length - a.length)[0];
}
