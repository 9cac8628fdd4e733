import type { TalosOperation } from '../../../api/v1alpha1/index.ts';
import { messageOf } from '../../../pkg/errors/index.ts';
import { redactKeysButNames } from '../../../pkg/pki/index.ts';
import type { Ports } from '../../engine/index.ts';
import { createProcesses, type EmbeddedStore } from '../../store/index.ts';
import { createClusterView } from '../cluster-view.ts';
import { OperationError } from '../error.ts';
import type { CredentialFiles } from '../handoff/credential-files.ts';
import { finishCredentials, settleLeftovers } from '../handoff/finish.ts';
import { findOperation, isStoppedBeforeStart, openResponse, operationUnderWay } from '../operations.ts';
import { makeWay, runInTurn } from '../recovery/escalate.ts';
import { type DriveOptions, driveOperation } from '../run.ts';
import { suspendedRunner } from '../status/suspended.ts';
import type { FleetCluster } from './fleet.ts';

export interface DirectoryOptions extends Omit<DriveOptions, 'ports' | 'onLook'> {
  readonly ports: Ports & { readonly store: EmbeddedStore };
  readonly files: CredentialFiles;
}

export interface DirectoryRunner extends Pick<FleetCluster, 'start' | 'resume' | 'stop'> {
  /** Resolves when no operation runs and the lock is released. Abort the signal to get there sooner. */
  idle(): Promise<void>;
}

/** Runs a directory's operations in the background. It releases the lock when idle, so that the CLI can take it. */
export function createDirectoryRunner(options: DirectoryOptions): DirectoryRunner {
  const {
    ports: { store, clock },
    files,
    log,
  } = options;
  const processes = createProcesses();
  let running: Promise<void> | undefined;
  let failure: string | undefined;
  let yielding = new AbortController();

  async function isAttended(): Promise<boolean> {
    if (running !== undefined) return true;
    const owner = await store.lockOwner();
    return owner !== undefined && processes.liveness(owner) !== 'dead';
  }

  function onFailure(error: unknown): void {
    failure = redactKeysButNames(messageOf(error), store.directory);
    log.warn('the rotation stopped', { error: failure });
  }

  /** Takes the lock, calls `prepare`, and resolves with its result while the operation goes on. */
  function launch<T>(prepare: () => Promise<T>, nameOf: (prepared: T) => string): Promise<T> {
    failure = undefined;
    yielding = new AbortController();
    const signal = AbortSignal.any([options.signal, yielding.signal]);
    const prepared = store.acquireLock({ purpose: 'running an operation for ichor ui' }).then(prepare);
    running = prepared
      // Ignore a rejection of `prepared` here, because the caller receives that error.
      .then(
        (value) => runToEnd({ ...options, signal }, nameOf(value)),
        () => undefined,
      )
      .catch(onFailure)
      .then(() => store.releaseLock())
      .catch(onFailure)
      .finally(() => {
        running = undefined;
      });
    return prepared.catch(async (error: unknown) => {
      await running;
      throw error;
    });
  }

  /** Creates an operation that runs after `ahead` has ended. Only a rotation after a leak can be queued this way. */
  async function queue(create: () => Promise<TalosOperation>, ahead?: TalosOperation): Promise<TalosOperation> {
    if (ahead === undefined)
      throw new OperationError('refused', 'an operation is already in progress', 'Wait for it, or abort it.');
    const response = await create();
    using view = createClusterView(options.ports);
    await makeWay({ store, view, clock }, response, ahead);
    if (running === undefined) await launch(async () => response.metadata.name, String);
    return response;
  }

  return {
    async start(create) {
      const ahead = await operationUnderWay(store);
      if (ahead === undefined && (await store.listOperations()).some(isStoppedBeforeStart)) {
        yielding.abort();
        await running;
      }
      if (running !== undefined) return queue(create, ahead);
      const prepare = (): Promise<TalosOperation> =>
        ahead ? create() : settleLeftovers({ store, files }, clock.now()).then(create);
      return launch(prepare, ({ metadata }) => metadata.name);
    },
    async resume(name) {
      if (!(await isAttended()) && running === undefined) await launch(async () => name, String);
    },
    async stop() {
      const suspended = running === undefined ? await suspendedRunner(store) : undefined;
      if (suspended !== undefined) return { ...suspended, isSuspended: true };
      if (await isAttended()) return undefined;
      return {
        message: failure ?? 'No process is running this operation.',
        advice: 'Resume it to continue from where it stopped.',
      };
    },
    idle: async () => running,
  };
}

async function runToEnd(options: DirectoryOptions, name: string): Promise<void> {
  const { ports, files, signal, log } = options;
  using view = createClusterView(ports);
  // The command that approves the new keys needs the lock, and runs the rest.
  const onLook: DriveOptions['onLook'] = ({ decision }) =>
    decision.kind === 'wait' && decision.reason === 'WaitingApproval';
  const run = (each: string): ReturnType<typeof driveOperation> => driveOperation({ ...options, onLook }, each);
  const settle = async (): Promise<void> =>
    void (await settleLeftovers({ store: ports.store, files }, ports.clock.now()));
  const { end } = await runInTurn({ ...ports, view }, await findOperation(ports.store, name), run, settle);
  if (end === 'detached' || end === 'stopped') return;
  await settle();
  const response = await openResponse(ports.store);
  if (response?.status.phase === 'Pending') return runToEnd(options, response.metadata.name);
  if (end !== 'done' || (await ports.store.readState()).record !== undefined) return;
  const onWaiting = (error: Error): void =>
    log.warn('waiting to update the credential files', { error: error.message });
  await finishCredentials({ ...ports, files, view, signal, onWaiting, makeKubeconfig: false });
}
