import type { OperationStage, OperationStatus, Reason } from '../../api/v1alpha1/index.ts';
import { createSystemClock } from '../../pkg/clock/index.ts';
import { createOutput } from '../cli/output.ts';
import { createStepPrinter, timeOfDay } from '../cli/progress/steps.ts';
import type { World } from '../simulator/index.ts';

/** Prints the progress of an operation, and points out what changes in the two clusters. */
export interface Narrator {
  /** Takes each version of the operation's status. */
  observe(status: OperationStatus): void;
  /** Takes the names of the files that the bundle Secret holds now. */
  observeFiles(files: readonly string[]): void;
  pointOut(text: string): void;
}

/** The steps that tell each stage's story. Only the first of each is printed, which bounds the demo's length. */
const TOLD: Readonly<Partial<Record<OperationStage, readonly Reason[]>>> = {
  Accepting: ['ApplyingConfiguration', 'DrainingControlPlane', 'RestartingWorkloads'],
  Issuing: ['ApplyingConfiguration'],
  Rewriting: ['Migrating'],
  Dropping: ['ApplyingConfiguration'],
  Finalizing: ['WritePromote', 'ProvingRefusal'],
};

/** Creates a narrator for the lab `world`, whose bundle is in the Secret named `secret`. */
export function createNarrator(world: World, secret: string, say: (line: string) => void): Narrator {
  const host = createSystemClock();
  const start = host.monotonic();
  // This clock starts at midnight, so each line shows the time since the operation was created.
  const clock = { ...host, now: () => host.monotonic() - start };
  const sink = { isTerminal: false, columns: 80, write: (text: string) => say(text.trimEnd()) };
  const printStep = createStepPrinter(createOutput({ stdout: sink, stderr: sink, env: {} }, 'text'), clock);
  const pointOut = (text: string): void => say(`${timeOfDay(clock)} * ${text}`);
  const told = new Set<string>();
  const bootIds = new Map(world.machines().map(({ name, bootId }) => [name, bootId]));
  let knownFiles: readonly string[] = ['secrets.yaml'];
  let authentication = authenticationOf(world);

  function progress(status: OperationStatus): void {
    const { stage, reason } = status;
    const isTold = TOLD[stage]?.includes(reason) === true && !told.has(`${stage} ${reason}`);
    told.add(`${stage} ${reason}`);
    // For StageProved, the CLI prints only the heading of a new stage.
    printStep({ ...status, isBlocked: false, reason: isTold ? reason : 'StageProved' });
  }

  function reboots(): void {
    for (const { name, bootId } of world.machines()) {
      const before = bootIds.get(name) ?? bootId;
      if (before !== bootId) pointOut(`${name} rebooted: boot ID ${before.slice(0, 8)} -> ${bootId.slice(0, 8)}`);
      bootIds.set(name, bootId);
    }
  }

  function authenticationReset(): void {
    const [before, now] = [authentication, authenticationOf(world)];
    if (before && now && before.uid !== now.uid)
      pointOut(`extension-apiserver-authentication was reset from ${before.cas} CAs to ${now.cas}`);
    authentication = now ?? before;
  }

  return {
    pointOut,
    observe(status) {
      reboots();
      authenticationReset();
      progress(status);
    },
    observeFiles(files) {
      const added = files.filter((file) => !knownFiles.includes(file));
      const removed = knownFiles.filter((file) => !files.includes(file));
      if (added.length > 0) pointOut(`The Secret ${secret} now also holds ${added.join(', ')}`);
      if (removed.length > 0) pointOut(`The Secret ${secret} no longer holds ${removed.join(', ')}`);
      knownFiles = files;
    },
  };
}

function authenticationOf({ kubernetes }: World): { readonly uid: string; readonly cas: number } | undefined {
  const map = kubernetes.authentication;
  return map && { uid: map.uid, cas: map.client.length + map.requestheader.length };
}
