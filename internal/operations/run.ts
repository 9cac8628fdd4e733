import { hostname } from 'node:os';
import type { TalosOperation } from '../../api/v1alpha1/index.ts';
import {
  createAnnouncer,
  createEngine,
  type EngineStore,
  type Reconciled,
  type RunEnd,
  runOperation,
} from '../engine/index.ts';
import type { Settings } from '../rotation/context.ts';
import type { Observation } from '../rotation/observation.ts';
import type { Logger } from '../telemetry/index.ts';
import { type ClaimOptions, createClaimGuard } from './claim-guard.ts';
import { asHurried } from './recovery/hurry.ts';

/** What running an operation needs. */
export interface DriveOptions extends ClaimOptions {
  readonly settings: Settings;
  /** A cheaper source than the store for finding a queued leak response. */
  readonly others?: Pick<EngineStore, 'listOperations'>;
  /** Called after every reconcile. Returning `true` ends the run. */
  readonly onLook?: (reconciled: Reconciled) => boolean | Promise<boolean>;
}

/** How a run ended, and its last observation. */
export interface RunOutcome {
  readonly end: RunEnd;
  readonly operation: TalosOperation | undefined;
  readonly observation: Observation | undefined;
}

/** Runs one operation in this process until it completes, is deleted or is stopped. The caller holds the cluster's lock. */
export async function driveOperation(options: DriveOptions, name: string): Promise<RunOutcome> {
  const { ports, settings, log, signal, onLook } = options;
  using claim = createClaimGuard(options, name);
  const withOptions = (operation: TalosOperation): Promise<TalosOperation> =>
    asHurried(options.others ?? ports.store, operation);
  const engine = createEngine({ ports: { ...ports, withOptions, beforeEffect: claim.beforeEffect }, settings });
  const announcer = createAnnouncer({ ports, host: hostname(), onLost: (why) => log.warn(why) });
  let last: Reconciled | undefined;
  try {
    await claim.start();
    const end = await runOperation({
      engine,
      clock: ports.clock,
      name,
      signal,
      async onLook(reconciled) {
        last = reconciled;
        logLook(log, reconciled);
        announcer.look(reconciled);
        await claim.afterLook(reconciled);
        return onLook?.(reconciled) ?? false;
      },
    });
    return { end, operation: last?.operation, observation: last?.observation };
  } catch (error) {
    // The signal interrupted a wait inside `onLook`.
    if (signal.aborted) return { end: 'detached', operation: last?.operation, observation: last?.observation };
    throw error;
  } finally {
    engine.close();
    await announcer.close();
  }
}

function logLook(log: Logger, { decision, operation }: Reconciled): void {
  const { name, uid } = operation.metadata;
  log.info(decision.kind, {
    operation: name,
    uid,
    stage: operation.status.stage,
    reason: decision.reason,
    message: decision.message,
    effect: decision.kind === 'act' ? decision.effect.kind : undefined,
    machine: decision.kind === 'act' && 'machine' in decision.effect ? decision.effect.machine : undefined,
  });
}
