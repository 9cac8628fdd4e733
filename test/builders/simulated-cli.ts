import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { EXIT_CODES } from '../../internal/cli/exit-codes.ts';
import { runCli } from '../../internal/cli/run-cli.ts';
import type { StorageKey } from '../../internal/simulator/encryption.ts';
import { addSecrets, BRISK, createWorld, type Mint, type World } from '../../internal/simulator/index.ts';
import { createFaultPlan, createProcess, createSimConnections } from '../simulation/ports/index.ts';
import { aCliEnvironment, aFolder, type CliRun } from './cli.ts';
import { aTalosconfig } from './talosconfig.ts';

export { createMint } from '../../internal/simulator/index.ts';

/** A simulated cluster with a real directory. Time passes only while a command sleeps. */
export async function aSimulatedCluster(mint: Mint, controlPlanes: number, workers = 0) {
  const folder = aFolder();
  onTestFinished(() => folder[Symbol.dispose]());
  const world = createWorld({ seed: 1, controlPlanes, workers, mint, timing: BRISK });
  addSecrets(world, 3);
  const endpoints = world.planes().map(({ address }) => address);
  writeFileSync(join(folder.path, 'secrets.yaml'), await mint.bundle().write(), { mode: 0o600 });
  writeFileSync(
    join(folder.path, 'talosconfig'),
    await aTalosconfig(world.bundle.talos, world.clock.now(), { endpoints }),
    { mode: 0o600 },
  );
  const faults = createFaultPlan(world, []);
  const sleep = (ms: number): Promise<void> => world.clock.run(world.clock.sleep(ms));
  async function ichor(line: string, interrupted = new AbortController().signal): Promise<CliRun> {
    const connections = createSimConnections(world, createProcess('cli'), faults);
    const { environment, printed, questions } = aCliEnvironment({ directory: folder.path, connections, interrupted });
    const code = await runCli(line.split(' '), { ...environment, clock: { ...world.clock, sleep } });
    return { code, ...printed, questions };
  }
  return {
    world,
    ichor,
    sleep,
    connect: () => createSimConnections(world, createProcess('test'), faults),
    path: folder.path,
    read: (name: string) => readFileSync(join(folder.path, name), 'utf8'),
  };
}

/** Makes the stored objects look as if their key had always had this provider and name. */
export function relabelObjects({ kubernetes }: World, label: Pick<StorageKey, 'provider' | 'name'>): void {
  for (const [name, key] of kubernetes.secrets) kubernetes.secrets.set(name, { ...key, ...label });
  const { atRest } = kubernetes.storage;
  for (const [name, object] of atRest) atRest.set(name, { ...object, key: { ...object.key, ...label } });
}

/** Asserts that a command exited with the expected code, and returns its standard output. */
export function exited({ code, stdout, stderr }: CliRun, expected: keyof typeof EXIT_CODES = 'ok'): string {
  expect(code, stderr).toBe(EXIT_CODES[expected].code);
  return stdout;
}
