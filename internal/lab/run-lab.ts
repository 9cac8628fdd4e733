import { writeFileSync } from 'node:fs';
import { createSystemClock } from '../../pkg/clock/index.ts';
import { type Control, serveControl } from './control-server.ts';
import { type Lab, type LabOptions, startLab } from './lab.ts';
import { claimDirectory, crashPath, releaseDirectory, watchDirectory } from './lab-directory.ts';
import type { LabController, LabControllerOptions } from './management/controller.ts';
import type { LabStatus } from './status.ts';

/** A lab that serves a control socket, and removes its files when it is closed. */
export interface OpenLab extends AsyncDisposable {
  readonly lab: Lab;
  /** Whether the leftover files of an earlier lab were removed from the directory. */
  readonly cleaned: boolean;
  /** Resolves when a client asks the lab to stop, or its directory is deleted. The caller must then close it. */
  readonly ended: Promise<void>;
  /** Stops the lab and removes its files from the directory. */
  close(): Promise<void>;
}

/** The options for a lab and the programs beside it. */
export interface OpenLabOptions extends LabOptions {
  /** Also runs a management API and the controller. */
  readonly controller?: LabControllerOptions;
}

/** Claims the directory, starts a lab in it and listens on its control socket. Errors: {@link LabError}. */
export async function openLab(options: OpenLabOptions): Promise<OpenLab> {
  const { directory } = options;
  const { cleaned } = await claimDirectory(directory, (options.clock ?? createSystemClock()).now());
  const ended = Promise.withResolvers<void>();
  let lab: Lab | undefined;
  let controller: LabController | undefined;
  let control: Control | undefined;
  let unwatch: (() => void) | undefined;
  const close = async (): Promise<void> => {
    unwatch?.();
    await controller?.close();
    await lab?.close();
    // Remove the files before closing the socket, so that a client that waits for the socket finds them gone.
    await releaseDirectory(directory);
    await control?.close();
  };
  try {
    lab = await startLab({ ...options, renewsTalosconfig: options.controller !== undefined });
    if (options.controller !== undefined) {
      // Load it on demand, so that other labs and commands do not pay for the validators.
      const { startLabController } = await import('./management/controller.ts');
      controller = await startLabController(lab.status(), options.controller);
      lab = withController(lab, controller);
    }
    control = await serveControl(lab, () => ended.resolve());
    unwatch = watchDirectory(directory, () => ended.resolve());
    return { lab, cleaned, ended: ended.promise, close, [Symbol.asyncDispose]: close };
  } catch (error) {
    await close();
    throw error;
  }
}

function withController(lab: Lab, controller: LabController): Lab {
  return { ...lab, status: () => ({ ...lab.status(), controller: controller.status() }) };
}

/** The options for running a lab in a dedicated process. */
export interface RunLabOptions extends OpenLabOptions {
  /** Ends the lab. */
  readonly signal: AbortSignal;
  /** Called once, when every API is listening. */
  readonly onReady: (status: LabStatus, cleaned: boolean) => void;
}

/**
 * Runs a lab until a client stops it over the control socket, `signal` aborts, or its directory is deleted. Then it
 * closes the lab and removes its files. Errors: {@link LabError}.
 */
export async function runLab(options: RunLabOptions): Promise<void> {
  await using open = await openLab(options);
  const { directory, signal } = options;
  // A background process has no visible output, so write a crash to a file that the next command points to.
  const onCrash = (error: Error): void =>
    writeFileSync(crashPath(directory), `${error.stack ?? error.message}\n`, { mode: 0o600 });
  process.once('uncaughtExceptionMonitor', onCrash);
  options.onReady(open.lab.status(), open.cleaned);
  const left = Promise.withResolvers<void>();
  const onAbort = (): void => left.resolve();
  signal.addEventListener('abort', onAbort, { once: true });
  if (signal.aborted) onAbort();
  await Promise.race([open.ended, left.promise]);
  signal.removeEventListener('abort', onAbort);
  process.off('uncaughtExceptionMonitor', onCrash);
}
