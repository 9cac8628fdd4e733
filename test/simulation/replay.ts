import { createMint, type Mint, type World } from '../../internal/simulator/index.ts';
import { differences } from '../recordings/compare.ts';
import { type Recorder, type RecorderOptions, startRecorder, UnfinishedError } from '../recordings/recorder.ts';
import type { Recording, WatchedRecording } from '../recordings/recording.ts';
import { checkersFor, type RunOptions, type RunResult, run, type Scenario } from './harness/index.ts';
import { createFaultPlan, createProcess, createSimConnections, type SimStore } from './ports/index.ts';

/** How often the recorder polls the nodes, in virtual time: often enough to poll between any two changes to a node. */
const TICK_MS = 250;

/** The simulated scenario that corresponds to a recording. */
export function scenarioOf({ machines, options, talosVersion, shape }: Recording, seed: number): Scenario {
  const count = (role: string): number => machines.filter((machine) => machine.role === role).length;
  return {
    seed,
    controlPlanes: count('controlplane'),
    workers: count('worker'),
    targets: options.targets,
    talosVersion,
    shape,
    spec: {
      restartWorkloads: options.restartWorkloads,
      previousBundle: options.previousBundle,
      drain: 'Auto',
      rootCaBundle: options.rootCaBundle ?? 'Skip',
    },
  };
}

/** Replays a recorded rotation in the simulator. Returns one sentence for each difference from the recording. */
export async function replay(recording: Recording, seed: number, mint?: Mint): Promise<string[]> {
  try {
    // No checkers run, because the replay is compared only with the recording.
    const replayed = await record(scenarioOf(recording, seed), mint ?? (await createMint(2)), []);
    return differences(recording, replayed.recording);
  } catch (error) {
    if (error instanceof UnfinishedError) return [error.message];
    throw error;
  }
}

/**
 * Runs a simulated rotation with the real engine, and records it with the recorder that is used for real nodes. Throws
 * `UnfinishedError` if the rotation does not finish.
 */
export async function record(
  scenario: Scenario,
  mint: Mint,
  checkers: RunOptions['checkers'] = checkersFor(scenario),
): Promise<{ readonly recording: WatchedRecording; readonly result: RunResult }> {
  let recorder: Recorder | undefined;
  const result = await run(scenario, {
    mint,
    checkers,
    beside: async (world, store) => {
      recorder = await startRecorder(optionsOf(world, store));
      // Wait one polling interval, so that the recorder sees the nodes before Ichor first changes them.
      await world.clock.sleep(TICK_MS);
    },
  });
  if (recorder === undefined) throw new Error('the run began without its recorder');
  using recording = recorder;
  return { recording: await result.world.clock.run(recording.finish()), result };
}

/** The recorder runs as a separate, read-only process without faults. */
function optionsOf(world: World<Mint>, store: SimStore): RecorderOptions {
  const { clock, mint } = world;
  const observer = createProcess('observer');
  const faults = createFaultPlan(world, []);
  const files = store.open(observer, faults);
  return {
    cluster: 'simulated',
    clock,
    tickMs: TICK_MS,
    connections: createSimConnections(world, observer, faults),
    issueLeaf: (ca, profile) => mint.issue(ca, profile, clock),
    machines: world.machines().map(({ name, address, role }) => ({ name, address, role })),
    readState: () => files.readState(),
    listOperations: () => files.listOperations(),
    readAudit: async () => store.audit,
  };
}
