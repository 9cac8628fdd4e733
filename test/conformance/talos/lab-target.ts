import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type Lab, startLab } from '../../../internal/lab/index.ts';
import { realTarget } from './real-target.ts';
import type { TalosTarget } from './target.ts';

/** The boot time of a lab node: a tenth of the time measured on real components. */
const BOOT_SECONDS = 1.3;

/**
 * Starts a lab as a conformance target. As with real nodes, the suite sees only its APIs and files. Disposal stops the
 * lab.
 */
export async function labTarget(options: {
  readonly controlPlanes: number;
  readonly workers: number;
}): Promise<AsyncDisposable & { readonly target: TalosTarget; readonly lab: Lab }> {
  const directory = await mkdtemp(join(tmpdir(), 'ichor-lab-'));
  const lab = await startLab({ ...options, directory, talosVersion: '1.14.1', bootSeconds: BOOT_SECONDS });
  const target = await realTarget({
    machines: [...lab.world.machines()],
    secretsFile: join(directory, 'secrets.yaml'),
    talosconfigFile: join(directory, 'talosconfig'),
  });
  return {
    target,
    lab,
    async [Symbol.asyncDispose]() {
      await lab.close();
      await rm(directory, { recursive: true, force: true });
    },
  };
}
