import { HANDOFF_ANNOTATION, handoffToken, ROTATION_FINALIZER } from '../../../api/v1alpha1/index.ts';
import { createConnections } from '../../../internal/engine/index.ts';
import { driveOperation } from '../../../internal/operations/run.ts';
import { DEFAULT_SETTINGS } from '../../../internal/rotation/context.ts';
import { type EmbeddedStore, openEmbeddedStore } from '../../../internal/store/index.ts';
import { createSilentLogger } from '../../../internal/telemetry/index.ts';
import { createSystemClock } from '../../../pkg/clock/index.ts';

/** A rotation of the Talos CA from a cluster directory, as the operation `local`. */
export interface DirectoryRun {
  readonly store: EmbeddedStore;
  create(): Promise<unknown>;
  run(until: 'hand-off' | 'end'): Promise<unknown>;
}

export async function directoryRun(directory: string): Promise<DirectoryRun> {
  const store = await openEmbeddedStore({ directory });
  await store.acquireLock({ purpose: 'test' });
  return {
    store,
    create: () =>
      store.createOperation({
        name: 'local',
        finalizers: [ROTATION_FINALIZER],
        spec: {
          type: 'CARotation',
          caRotation: { targets: ['talos'] },
          paused: false,
          restartWorkloads: 'Never',
          previousBundle: 'Remove',
        },
      }),
    run: (until) =>
      driveOperation(
        {
          ports: { store, clock: createSystemClock(), connections: createConnections() },
          settings: DEFAULT_SETTINGS,
          log: createSilentLogger(),
          signal: new AbortController().signal,
          async onLook({ decision, operation }) {
            if (decision.reason !== 'AwaitingCredentials') return false;
            if (until === 'hand-off') return true;
            await store.updateOperation(operation, {
              annotations: { [HANDOFF_ANNOTATION]: handoffToken(operation.status.caRotation) },
            });
            return false;
          },
        },
        'local',
      ),
  };
}
