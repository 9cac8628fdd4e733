import { type Say, sayOnStderr } from '../support/clock-lines.ts';
import { PARTS } from '../tools/parts.ts';
import { ensureTools } from '../tools/tools.ts';
import { ensureDebian } from './build/debian.ts';
import { ensureSystemImages, ensureWorkloadImages } from './build/images.ts';
import { ensureRootfs } from './build/rootfs.ts';
import { ensureRelease, type TalosVersion } from './release.ts';

/** Programs that a cluster does not need. */
const NOT_NEEDED = ['etcdutl', 'configjudge', 'pkijudge'];

/** Names of all programs that a cluster is made of. */
export const RIG_TOOLS: readonly string[] = PARTS.map(({ name }) => name).filter((name) => !NOT_NEEDED.includes(name));

/** Programs of `test/talos/workloads`, by the names of their images. */
const WORKLOADS = PARTS.map(({ name }) => name)
  .filter((name) => name.startsWith('workload-'))
  .map((name) => name.slice('workload-'.length));

/** The Kubernetes version, the talosctl, and the read-only root file system and images that all test clusters share. */
export interface PreparedParts {
  readonly kubernetes: string;
  readonly talosctl: string;
  readonly rootfs: string;
  readonly images: readonly string[];
}

/** Builds the programs, root file system and images that are not cached. Takes seconds if all are cached. */
export async function prepareParts(say: Say = sayOnStderr, talos: TalosVersion = '1.14'): Promise<PreparedParts> {
  await ensureTools(RIG_TOOLS, say);
  const debian = await ensureDebian();
  const release = await ensureRelease(talos, say);
  return {
    kubernetes: release.kubernetes,
    talosctl: release.program('talosctl'),
    rootfs: await ensureRootfs(debian, release),
    images: [await ensureSystemImages(debian, release), await ensureWorkloadImages(WORKLOADS)],
  };
}
