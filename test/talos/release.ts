import { join } from 'node:path';
import { cacheDirectory, ensureArtefact } from '../support/artefact.ts';
import type { Say } from '../support/clock-lines.ts';
import { PACKAGED_KUBERNETES, PACKAGED_VERSION, usesKubernetesSource } from '../tools/packaged-kubernetes.ts';
import { pinnedVersion } from '../tools/pins.ts';
import { ensureTools, toolPath } from '../tools/tools.ts';

/** The Talos versions that the test cluster runs. The last is 1.14 with the edits of `talos-etcd-restart.ts`. */
export type TalosVersion = '1.13' | '1.14' | '1.14-etcd-restart';

/** One Talos version, with an etcd and a Kubernetes that it supports. */
export interface Release {
  readonly talos: TalosVersion;
  /** The folder that pins Talos. */
  readonly pins: string;
  readonly kubernetes: string;
  /** The path of a program, in the version that belongs to this release. */
  program(name: string): string;
}

const ROOT = join(import.meta.dirname, '..', '..');

/**
 * The programs that differ for Talos 1.13. Talos 1.13 passes a flag that etcd 3.7 rejects, and supports Kubernetes up
 * to 1.36.
 */
const PARTS_1_13: Readonly<Record<string, string>> = { machined: 'machined-1.13', etcd: 'etcd-3.6' };

/** Builds or fetches the programs that differ from the default ones. */
export async function ensureRelease(talos: TalosVersion, say: Say): Promise<Release> {
  if (talos !== '1.13') {
    const machined = talos === '1.14' ? 'machined' : 'machined-etcd-restart';
    if (talos !== '1.14') await ensureTools([machined], say);
    const newest = pinnedVersion(ROOT, 'test/tools/kubernetes', 'k8s.io/kubernetes').slice(1);
    const kubernetes = usesKubernetesSource() ? newest : PACKAGED_VERSION;
    return {
      talos,
      pins: 'test/tools/talos',
      kubernetes,
      program: (name) => toolPath(name === 'machined' ? machined : name),
    };
  }
  await ensureTools(Object.values(PARTS_1_13), say);
  const packaged = await ensureArtefact(cacheDirectory(), PACKAGED_KUBERNETES);
  return {
    talos,
    pins: 'test/tools/talos-1.13',
    kubernetes: PACKAGED_VERSION,
    program: (name) => (name.startsWith('kube') ? join(packaged, 'bin', name) : toolPath(PARTS_1_13[name] ?? name)),
  };
}
