import { execFileSync } from 'node:child_process';
import { rmSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';

const HERE = fileURLToPath(new URL('.', import.meta.url));
const BIN = join(HERE, '..', 'node_modules', '.bin');

/**
 * What ts-proto is asked for: grpc-js client and server definitions; 64-bit
 * numbers as bigint (etcd member IDs are above 2^53); Buffers for bytes; const
 * objects for enums, because Node strips types and cannot run TypeScript enums.
 */
const OPTIONS = [
  'outputServices=grpc-js',
  'forceLong=bigint',
  'importSuffix=.ts',
  'enumsAsLiterals=true',
  'unrecognizedEnum=false',
  'esModuleInterop=true',
  'env=node',
  'oneof=unions-value',
  'useExactTypes=false',
  'outputJsonMethods=false',
  'exportCommonSymbols=false',
  'annotateFilesWithVersion=false',
  'comments=false',
];

/**
 * Generates `proto/generated` (or another folder) from the .proto files beside
 * this one. Needs no network: buf brings the compiler, the plugin is local.
 *
 * @throws Error with buf's own message, which names the file and the line, when a .proto file is wrong
 */
export function generate(target: string = join(HERE, 'generated')): void {
  const out = resolve(target);
  rmSync(target, { recursive: true, force: true });
  runBuf({ local: join(BIN, 'protoc-gen-ts_proto'), out, opt: OPTIONS }, ['--include-imports', '--exclude-path=ichor']);
  // Ichor's own API is served with Connect, which needs protobuf-es.
  runBuf({ local: join(BIN, 'protoc-gen-es'), out, opt: ['target=ts', 'import_extension=ts'] }, ['--path=ichor']);
}

function runBuf(plugin: { local: string; out: string; opt: readonly string[] }, selection: readonly string[]): void {
  const template = { version: 'v2', plugins: [{ ...plugin, strategy: 'all' }] };
  execFileSync(
    process.execPath,
    [
      join(BIN, '..', '@bufbuild', 'buf', 'bin', 'buf'),
      'generate',
      '.',
      ...selection,
      '--template',
      JSON.stringify(template),
    ],
    { cwd: HERE, stdio: ['ignore', 'inherit', 'pipe'], env: { ...process.env, PATH: `${BIN}:${process.env.PATH}` } },
  );
}

if (import.meta.main) generate();
