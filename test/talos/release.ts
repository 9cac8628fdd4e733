import { join } from 'node:path';
import { cacheDirectory, ensureArtefact } from '../support/artefact.ts';
import type { Say } from '../support/clock-lines.ts';
import { PACKAGED_KUBERNETES, PACKAGED_VERSION, usesKubernetesSource } from '../tools/packaged-kubernetes.ts';
import { pinnedVersion } from '../tools/pins.ts';
import { ensureTools, toolPath } from '../tools/tools.ts';

/** The Talos versions that the test cluster runs. The last two are variants of 1.14 that report 1.15. */
export type TalosVersion = '1.13' | '1.14' | '1.14-etcd-restart' | '1.14-ml-dsa';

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

/** The programs that differ from the default ones. */
const PARTS_OF: Readonly<Record<TalosVersion, Readonly<Record<string, string>>>> = {
  // Talos 1.13 passes a flag that etcd 3.7 rejects.
  '1.13': { machined: 'machined-1.13', etcd: 'etcd-3.6' },
  '1.14': {},
  '1.14-etcd-restart': { machined: 'machined-etcd-restart' },
  '1.14-ml-dsa': { machined: 'machined-ml-dsa', talosctl: 'talosctl-ml-dsa' },
};

/** Builds or fetches the programs that differ from the default ones. */
export async function ensureRelease(talos: TalosVersion, say: Say): Promise<Release> {
  await ensureTools(Object.values(PARTS_OF[talos]), say);
  const program = (name: string) => toolPath(PARTS_OF[talos][name] ?? name);
  if (talos !== '1.13') {
    const newest = pinnedVersion(ROOT, 'test/tools/kubernetes', 'k8s.io/kubernetes').slice(1);
    return { talos, pins: 'test/tools/talos', kubernetes: usesKubernetesSource() ? newest : PACKAGED_VERSION, program };
  }
  // Talos 1.13 supports Kubernetes up to 1.36.
  const packaged = await ensureArtefact(cacheDirectory(), PACKAGED_KUBERNETES);
  return {
    talos,
    pins: 'test/tools/talos-1.13',
    kubernetes: PACKAGED_VERSION,
    program: (name) => (name.startsWith('kube') ? join(packaged, 'bin', name) : program(name)),
  };
}
