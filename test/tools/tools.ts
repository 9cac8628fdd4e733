import { existsSync } from 'node:fs';
import { mkdir } from 'node:fs/promises';
import { basename, delimiter, join } from 'node:path';
import { type Artefact, artefactPath, cacheDirectory, ensureArtefact } from '../support/artefact.ts';
import { duration, keepSaying, type Say, sayOnStderr } from '../support/clock-lines.ts';
import { findProgram } from '../support/programs.ts';
import { run, tail } from '../support/run.ts';
import { PACKAGED_KUBERNETES, usesKubernetesSource } from './packaged-kubernetes.ts';
import { type Part, partNamed } from './parts.ts';
import { goVersionIn, ldflagsOf, partKey, talosSourceKey } from './pins.ts';
import { copyTalosSource, GO_ENV, type TalosVariant } from './talos-source.ts';

const ROOT = join(import.meta.dirname, '..', '..');

/** A program that this host neither has nor can get, and why. */
export interface UnavailableTool {
  readonly name: string;
  readonly reason: string;
}

/** Where a program is or will be, and how to put it there. */
interface Supply {
  readonly path: string;
  obtain?(say: Say): Promise<void>;
}

/** Builds or fetches those of the named programs that are not in the cache. */
export async function ensureTools(names: readonly string[], say: Say = sayOnStderr): Promise<void> {
  const unavailable = unavailableTools(names).map(({ name, reason }) => `${name}: ${reason}`);
  if (unavailable.length > 0) throw new Error(unavailable.join('\n'));
  for (const name of names) {
    const supply = supplyOf(partNamed(name));
    if ('reason' in supply || existsSync(supply.path)) continue;
    const begin = Date.now();
    say(`preparing ${name}`);
    using _saying = keepSaying(say, `preparing ${name}`);
    await supply.obtain?.(say);
    say(`${name} is ready after ${duration(Date.now() - begin)}`);
  }
}

/** The absolute path of a program that `ensureTools` has prepared. */
export function toolPath(name: string): string {
  const supply = supplyOf(partNamed(name));
  if ('reason' in supply) throw new Error(`${name}: ${supply.reason}`);
  if (!existsSync(supply.path)) throw new Error(`${name} is not built yet; run npm run tools -- ${name}`);
  return supply.path;
}

/** Those of the named programs that `ensureTools` cannot prepare on this host. */
export function unavailableTools(names: readonly string[]): UnavailableTool[] {
  return names.flatMap((name) => {
    const supply = supplyOf(partNamed(name));
    return 'reason' in supply ? [{ name, reason: supply.reason }] : [];
  });
}

function supplyOf(part: Part): Supply | { reason: string } {
  const given = readyMade()
    .map((directory) => join(directory, part.name))
    .find((path) => existsSync(path));
  if (given !== undefined) return { path: given };
  if (part.linuxOnly && process.platform !== 'linux') return { reason: 'it runs on Linux only' };
  return part.packaged && !usesKubernetesSource() ? fromPackage(part) : fromSource(part);
}

/** The directories of prebuilt programs that ICHOR_TOOLS and KUBEBUILDER_ASSETS list. */
function readyMade(): string[] {
  return [process.env.ICHOR_TOOLS, process.env.KUBEBUILDER_ASSETS].flatMap(
    (value) => value?.split(delimiter).filter((directory) => directory !== '') ?? [],
  );
}

function fromPackage({ name }: Part): Supply | { reason: string } {
  const path = join(artefactPath(cacheDirectory(), PACKAGED_KUBERNETES), 'bin', name);
  if (!existsSync(path) && findProgram('micromamba') === undefined) {
    return { reason: 'install micromamba to fetch it from conda-forge, or set ICHOR_KUBERNETES=source to build it' };
  }
  return { path, obtain: async (say) => void (await ensure(PACKAGED_KUBERNETES, say)) };
}

function fromSource(part: Part): Supply | { reason: string } {
  const goVersion = goVersionIn(join(ROOT, part.module));
  if (goVersion === undefined) {
    return { reason: `install Go to build it (see ${part.module}/go.mod), or name its directory in ICHOR_TOOLS` };
  }
  const artefact = { name: `tools/${part.name}`, key: partKey(ROOT, part, goVersion) };
  return {
    path: join(artefactPath(cacheDirectory(), artefact), part.name),
    async obtain(say) {
      const folder = part.fromTalosSource
        ? await ensureTalosSource(part.module, say, part.variant)
        : join(ROOT, part.module);
      await ensure({ ...artefact, make: (out) => goBuild(part, folder, out) }, say);
    },
  };
}

function ensure(artefact: Artefact, say: Say): Promise<string> {
  return ensureArtefact(cacheDirectory(), artefact, ({ pid, purpose }) =>
    say(`waiting for process ${pid}, which is ${purpose}`),
  );
}

/** Prepares the folder in which Talos is built. It holds the pinned go.mod, and the edited source in `talos`. */
export function ensureTalosSource(module: string, say: Say = sayOnStderr, variant?: TalosVariant): Promise<string> {
  const name = `source/${basename(module)}${variant ? `-${variant.name}` : ''}`;
  const make = (out: string) => copyTalosSource(join(ROOT, module), out, variant);
  return ensure({ name, key: talosSourceKey(ROOT, module, variant), make }, say);
}

/**
 * The linker strips debug information, so the compiler need not write it. With that and fewer garbage collections,
 * the same code is built about a quarter faster.
 */
const QUICK_BUILD = { flags: ['-gcflags=all=-dwarf=false'], env: { GOGC: 'off', GOMEMLIMIT: '2GiB' } };

/** Builds a program without cgo and with -trimpath, so that it runs anywhere and does not depend on the build path. */
async function goBuild(part: Part, folder: string, out: string): Promise<void> {
  await mkdir(out);
  const flags = ['-trimpath', '-ldflags', ldflagsOf(ROOT, part), '-tags', part.tags ?? ''];
  const result = await run('go', ['build', ...QUICK_BUILD.flags, ...flags, '-o', join(out, part.name), part.package], {
    cwd: folder,
    env: { ...GO_ENV, ...QUICK_BUILD.env },
    timeoutMs: 3_600_000,
  });
  if (result.code !== 0) throw new Error(`go build ${part.package} in ${part.module}: ${tail(result.stderr)}`);
}
