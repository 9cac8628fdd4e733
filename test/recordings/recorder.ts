import { restartPolicyOf, type TalosOperation } from '../../api/v1alpha1/index.ts';
import { targetsOf } from '../../internal/rotation/ca/needs.ts';
import { configurationOf, readEnd } from './end.ts';
import { type ObserverOptions, startObserver } from './observer.ts';
import type { Recording, WatchedRecording } from './recording.ts';
import { stepsOf } from './trail.ts';
import { tell } from './windows.ts';

/** The observer's options, plus the source of operations and a description of where the recording was made. */
export interface RecorderOptions extends ObserverOptions {
  readonly cluster: Recording['provenance']['cluster'];
  /** The operations of the cluster as they are stored now. */
  listOperations(): Promise<readonly TalosOperation[]>;
}

/** Records the next rotation of a cluster. */
export interface Recorder extends Disposable {
  /** Observes the finished rotation one last time, and returns the recording. */
  finish(): Promise<WatchedRecording>;
}

/** The rotation did not finish, so there is nothing to compare. */
export class UnfinishedError extends Error {
  override readonly name = 'UnfinishedError';
}

/** Begins to record; resolves when the rotation may begin. */
export async function startRecorder(options: RecorderOptions): Promise<Recorder> {
  const { machines, clock } = options;
  const { bundle: older } = await options.readState();
  const known = new Set((await options.listOperations()).map(({ metadata }) => metadata.uid));
  const observer = await startObserver(options);
  const configs = new Map<string, string>();
  for (const machine of machines) configs.set(machine.name, await configurationOf(observer, machine));
  const [first] = machines;
  if (first === undefined) throw new Error('there is no machine to record');
  const talosVersion = await observer.session.talos(first, async (client) => (await client.version()).tag.slice(1));
  return {
    async finish() {
      await observer.end();
      const operation = (await options.listOperations()).find(({ metadata }) => !known.has(metadata.uid));
      if (operation === undefined) throw new Error('no operation was begun while it was recorded');
      const { spec, status, metadata } = operation;
      if (status.stage !== 'Done') {
        const where = `${status.stage} (${status.reason}: ${status.message})`;
        throw new UnfinishedError(`the rotation ended in ${where}; expected Done`);
      }
      const { bundle: newer } = await options.readState();
      const steps = stepsOf(await options.readAudit(), metadata.name);
      const told = tell(steps, observer.sights);
      return {
        provenance: { cluster: options.cluster, date: new Date(clock.now()).toISOString().slice(0, 10) },
        talosVersion,
        shape: /^kind: KubeAPIServerCAConfig$/m.test(configs.get(first.name) ?? '') ? 'typed' : 'legacy',
        machines: machines.map(({ name, role }) => ({ name, role })),
        options: {
          targets: targetsOf({ operation, store: NOTHING }),
          restartWorkloads: restartPolicyOf(spec),
          rootCaBundle: spec.rootCaBundle ?? 'Publish',
          previousBundle: spec.previousBundle,
        },
        ...told,
        end: await readEnd({
          observer,
          machines,
          stage: status.stage,
          older,
          newer,
          configs,
          talosVersion,
          now: () => clock.now(),
        }),
      };
    },
    [Symbol.dispose]: () => observer.close(),
  };
}

/** A store state without a rotation record. A finished rotation has none, so the targets come from the operation. */
const NOTHING = { material: undefined, bundleReplaced: false, problems: [], otherOperations: [] };
