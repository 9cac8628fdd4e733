import { join } from 'node:path';
import { cacheDirectory, ensureArtefact } from '../support/artefact.ts';
import type { Say } from '../support/clock-lines.ts';
import { output } from '../support/run.ts';
import { hash, pinnedVersion } from '../tools/pins.ts';
import { ensureTools, toolPath } from '../tools/tools.ts';

/** The Talos versions that the test cluster runs. */
export type TalosVersion = '1.13' | '1.14';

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

/** Talos 1.13 passes a flag that etcd 3.7 rejects, and supports Kubernetes up to 1.36. */
const PARTS_1_13: Readonly<Record<string, string>> = { machined: 'machined-1.13', etcd: 'etcd-3.6' };
const KUBERNETES_1_13 = '1.34.3';

/** Builds or fetches the programs that differ from the default ones. */
export async function ensureRelease(talos: TalosVersion, say: Say): Promise<Release> {
  if (talos === '1.14') {
    const kubernetes = pinnedVersion(ROOT, 'test/tools/kubernetes', 'k8s.io/kubernetes').slice(1);
    return { talos, pins: 'test/tools/talos', kubernetes, program: toolPath };
  }
  await ensureTools({ required: true, only: Object.values(PARTS_1_13), say });
  const packaged = await ensurePackagedKubernetes(KUBERNETES_1_13);
  return {
    talos,
    pins: 'test/tools/talos-1.13',
    kubernetes: KUBERNETES_1_13,
    program: (name) => (name.startsWith('kube') ? join(packaged, 'bin', name) : toolPath(PARTS_1_13[name] ?? name)),
  };
}

function ensurePackagedKubernetes(version: string): Promise<string> {
  const packages = ['server', 'node'].map((name) => `kubernetes-${name}=${version}`);
  return ensureArtefact(cacheDirectory(), {
    name: 'talos/kubernetes',
    key: hash(...packages),
    async make(out) {
      const create = ['create', '--yes', '--quiet', '--no-deps', '--channel', 'conda-forge', '--prefix', out];
      await output('micromamba', [...create, ...packages], { timeoutMs: 900_000 });
    },
  });
}
