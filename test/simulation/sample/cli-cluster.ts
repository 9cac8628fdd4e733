import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { EXIT_CODES } from '../../../internal/cli/exit-codes.ts';
import { runCli } from '../../../internal/cli/run-cli.ts';
import { addSecrets, BRISK, createMint, createWorld } from '../../../internal/simulator/index.ts';
import { aCliEnvironment, aFolder, type CliOptions, type CliRun } from '../../builders/cli.ts';
import { aTalosconfig } from '../../builders/talosconfig.ts';
import { openQuickStore } from '../journeys/quick-store.ts';
import { createFaultPlan, createProcess, createSimConnections } from '../ports/index.ts';

export const mint = await createMint(4);

type Surroundings = Pick<CliOptions, 'answers' | 'stdin' | 'isTerminal' | 'size' | 'env' | 'home'> & {
  /** The default store is quick, and writes no rules for git. */
  readonly openStore?: typeof openQuickStore;
};

/**
 * A simulated cluster with a real directory. Time passes only while a command sleeps. Each command reads `surroundings`
 * again, so a test can change them in between.
 */
export async function aCluster(controlPlanes: number, more = {}, surroundings: Surroundings = {}) {
  const folder = aFolder();
  onTestFinished(() => folder[Symbol.dispose]());
  const world = createWorld({ seed: 1, controlPlanes, workers: 0, mint, timing: BRISK, ...more });
  addSecrets(world, 3);
  const endpoints = world.planes().map(({ address }) => address);
  writeFileSync(join(folder.path, 'secrets.yaml'), await world.mint.bundle().write(), { mode: 0o600 });
  writeFileSync(
    join(folder.path, 'talosconfig'),
    await aTalosconfig(world.bundle.talos, world.clock.now(), { endpoints }),
    { mode: 0o600 },
  );
  const faults = createFaultPlan(world, []);
  const sleep = (ms: number): Promise<void> => world.clock.run(world.clock.sleep(ms));
  const connect = () => createSimConnections(world, createProcess('cli'), faults);
  async function ichor(
    line: string,
    connections = connect(),
    interrupted = new AbortController().signal,
  ): Promise<CliRun> {
    const { openStore = openQuickStore, ...terminal } = surroundings;
    const { environment, printed, questions } = aCliEnvironment({
      directory: folder.path,
      connections,
      interrupted,
      ...terminal,
    });
    const clock = { ...world.clock, sleep };
    const code = await runCli(line.split(' '), { ...environment, clock, openStore });
    return { code, ...printed, questions };
  }
  /** Runs a command that loses one call, a reboot or an apply in the given mode, and is stopped at that moment. */
  async function interrupted(line: string, isLost: (node: string, call: string) => boolean): Promise<void> {
    const [connections, stop] = [connect(), new AbortController()];
    const unlessLost = async <T>(node: string, call: string, send: () => Promise<T>): Promise<T> => {
      if (!isLost(node, call)) return send();
      stop.abort();
      throw new Error('lost');
    };
    const talos: typeof connections.talos = (options) => {
      const client = connections.talos(options);
      return {
        ...client,
        apply: (request, call) => unlessLost(client.name, request.mode, () => client.apply(request, call)),
        reboot: (mode, call) => unlessLost(client.name, 'reboot', () => client.reboot(mode, call)),
      };
    };
    const { stderr } = await ichor(line, { ...connections, talos }, stop.signal);
    expect(stop.signal.aborted, stderr).toBe(true);
  }
  return {
    world,
    ichor,
    connect,
    interrupted,
    sleep,
    path: folder.path,
    read: (name: string) => readFileSync(join(folder.path, name), 'utf8'),
  };
}

export function exited({ code, stdout, stderr }: CliRun, expected: keyof typeof EXIT_CODES = 'ok'): string {
  expect(code, stderr).toBe(EXIT_CODES[expected].code);
  return stdout;
}

/** The CLI command that checks the cluster's status. `failedChecksOf` parses its output. */
export const CHECK = 'cluster status --check --expiry-days 0 -o json';

/** The failed checks, split into the leaked secrets that are still in use and everything else. */
export function failedChecksOf({ stdout }: CliRun): { exposed: string[]; others: string[] } {
  const { exposed = [], failedChecks } = JSON.parse(stdout);
  return {
    exposed: exposed.map(({ target }) => target),
    others: failedChecks.filter((line) => !line.startsWith('exposed: ')),
  };
}
