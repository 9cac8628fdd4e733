import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { buildSettings } from '../support/user-settings.ts';
import type { Part } from './parts.ts';
import { editsFor, GO_DEBUG_EDIT, GO_ENV, type TalosVariant } from './talos-source.ts';

/** The linker flags of a program, with its pinned version filled in. */
export function ldflagsOf(root: string, part: Part): string {
  const version = part.versionOf === undefined ? '' : pinnedVersion(root, part.module, part.versionOf);
  const filled = (part.ldflags ?? '')
    .replaceAll('{version}', version)
    .replaceAll('{number}', version.slice(1))
    .replaceAll('{minor}', version.split('.')[1] ?? '');
  return `-s -w ${filled}`.trimEnd();
}

/** The version that a folder's go.mod requires of a module, such as `v1.37.2`. */
export function pinnedVersion(root: string, folder: string, module: string): string {
  const text = readFileSync(join(root, folder, 'go.mod'), 'utf8');
  for (const line of text.split('\n')) {
    const words = line
      .trim()
      .replace(/^require /, '')
      .split(' ');
    if (words[0] === module && words[1]?.startsWith('v')) return words[1];
  }
  throw new Error(`${folder}/go.mod does not require ${module}`);
}

/** The cache key of a built program. It changes with the Go version, the platform, any pinned version and any flag. */
export function partKey(root: string, part: Part, goVersion: string): string {
  const source = part.fromTalosSource
    ? talosSourceKey(root, part.module, part.variant)
    : hashTree(join(root, part.module));
  return hash(goVersion, process.platform, process.arch, source, part.package, ldflagsOf(root, part), part.tags ?? '');
}

/** The cache key of the edited Talos source. */
export function talosSourceKey(root: string, module: string, variant?: TalosVariant): string {
  const pins = join(root, module);
  const changes = variant ? [...variant.folders.map(hashTree), JSON.stringify(variant.edits)] : [];
  const edits = JSON.stringify([...editsFor(module), GO_DEBUG_EDIT]);
  return hash(hashTree(pins), hashTree(`${pins}-source`), edits, ...changes);
}

/** Caches the Go version of each folder. It does not change during a run, and querying it is the slowest step. */
const goVersions = new Map<string, string | undefined>();

/** Go's version in that folder (its go.mod may choose another toolchain); undefined without Go. */
export function goVersionIn(folder: string): string | undefined {
  if (!goVersions.has(folder)) goVersions.set(folder, askGoVersion(folder));
  return goVersions.get(folder);
}

function askGoVersion(folder: string): string | undefined {
  try {
    const options = { cwd: folder, env: { ...process.env, ...buildSettings(), ...GO_ENV }, encoding: 'utf8' as const };
    return execFileSync('go', ['env', 'GOVERSION'], { ...options, stdio: ['ignore', 'pipe', 'ignore'] }).trim();
  } catch {
    return undefined;
  }
}

/** A short hash of these texts, which depends on their order. */
export function hash(...texts: readonly string[]): string {
  return createHash('sha256').update(JSON.stringify(texts)).digest('hex').slice(0, 16);
}

/** A hash of the names and contents of all files below a folder. */
export function hashTree(folder: string): string {
  const lines: string[] = [];
  for (const entry of readdirSync(folder, { recursive: true, withFileTypes: true })) {
    if (!entry.isFile()) continue;
    const path = join(entry.parentPath, entry.name);
    const content = createHash('sha256').update(readFileSync(path)).digest('hex');
    lines.push(`${relative(folder, path)} ${content}`);
  }
  return hash(...lines.sort());
}
