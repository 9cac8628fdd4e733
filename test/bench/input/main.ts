// Measures how quickly the built CLI refuses input beyond its limits, under a 256 MB heap.
import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { cpus, loadavg } from 'node:os';
import { join } from 'node:path';
import 'reflect-metadata';
import { aBundleDocument, bundleFixture } from '../../builders/bundle.ts';
import { aTalosconfig } from '../../builders/talosconfig.ts';
import { builtIchor } from '../../support/built-ichor.ts';
import { folderOf } from '../../support/folder.ts';

const numbered = (count: number, line: (n: number) => string): string =>
  Array.from({ length: count }, (_, n) => line(n)).join('\n');

const INPUTS: Readonly<Record<string, () => string>> = {
  '100 MB list': () => '- abcdefg\n'.repeat(10_000_000),
  '80,000 keys': () => numbered(80_000, (n) => `k${n}: v`),
  'flow list of 2 million items': () => `[${'a,'.repeat(2_000_000)}]`,
  '1 million levels': () => '['.repeat(1_000_000),
  '30 levels of aliases': () => `- &a0 [x]\n${numbered(30, (n) => `- &a${n + 1} [*a${n}, *a${n}]`)}`,
  'one 4 MB quoted string': () => `kind: "${'x'.repeat(4_000_000)}"`,
  '30 MB of JSON objects': () => `{"a":[${'{},'.repeat(10_000_000)}{}]}`,
};

const REPORT_USAGE = "data:text/javascript,process.on('exit',()=>console.log(JSON.stringify(process.resourceUsage())))";

const ichor = await builtIchor();
await using folder = await folderOf({
  secrets: bundleFixture('secrets-v1.14.txt').toString(),
  talosconfig: await aTalosconfig((await aBundleDocument()).bundle.talos, Date.now()),
});

function measure(secrets: string, talosconfig: string, expectedExit: number): string {
  const node = ['--max-old-space-size=256', '--import', REPORT_USAGE, ichor];
  const args = ['cluster', 'import', '--offline', '--dir', 'out', '--secrets', secrets, '--talosconfig', talosconfig];
  const { status, stdout, stderr } = spawnSync(process.execPath, [...node, ...args], {
    cwd: folder.path,
    encoding: 'utf8',
  });
  if (status !== expectedExit) throw new Error(`exit code ${status}: ${stderr}`);
  const usage: NodeJS.ResourceUsage = JSON.parse(stdout.trim().split('\n').at(-1) ?? '');
  return `${((usage.userCPUTime + usage.systemCPUTime) / 1e6).toFixed(2)} s`;
}

const print = (line: string): boolean => process.stdout.write(`${line}\n`);
for (const [name, text] of Object.entries(INPUTS)) {
  writeFileSync(join(folder.path, 'input'), text());
  print(`| ${name} | ${measure('secrets', 'input', 6)} | ${measure('input', 'talosconfig', 6)} |`);
}
print(`Reference, an import of valid files: ${measure('secrets', 'talosconfig', 0)}`);
print(`${cpus().length} x ${cpus()[0]?.model}, Node ${process.version}, load ${loadavg()[0]?.toFixed(0)}`);
