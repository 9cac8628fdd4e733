import { type CaTarget, DEFAULT_CA_TARGETS, type OperationSpec, sortCaTargets } from '../../api/v1alpha1/index.ts';
import { DEFAULT_SETTINGS, type Settings } from '../rotation/context.ts';
import type { SpecChange } from './operations.ts';

/** The CA rotation that a user asked for. */
export interface CaRotationRequest {
  readonly targets: readonly CaTarget[];
  /** Whether the targets were named, and not the default pair. */
  readonly isChosen: boolean;
  readonly restartWorkloads: OperationSpec['restartWorkloads'];
  readonly rootCaBundle?: OperationSpec['rootCaBundle'];
  readonly drain?: OperationSpec['drain'];
  readonly rebootMode?: OperationSpec['rebootMode'];
  readonly excludeNodes?: OperationSpec['excludeNodes'];
  readonly waitForClientsSeconds?: OperationSpec['waitForClientsSeconds'];
  readonly waivedClients?: OperationSpec['waivedClients'];
  readonly previousBundle: OperationSpec['previousBundle'];
  readonly workerBatchSize?: OperationSpec['workerBatchSize'];
  readonly unreachableEndpoints?: OperationSpec['unreachableEndpoints'];
  /** Absolute path of the program that is asked around each reboot; absent: none, or the one of the operation that is gone on with. */
  readonly evacuationHook?: OperationSpec['evacuationHook'];
  /** What of the above was given by name: an operation that is gone on with takes that, and keeps the rest. */
  readonly given: Omit<SpecChange, 'paused'>;
  /** How long things are watched that must stay as they are; two minutes if absent. */
  readonly settleMs?: number;
}

/** Builds a request, with defaults for everything that the user left out. */
export function caRotationRequest(
  targets: readonly CaTarget[] | undefined,
  given: CaRotationRequest['given'] = {},
): CaRotationRequest {
  return {
    targets: sortCaTargets(targets ?? DEFAULT_CA_TARGETS),
    isChosen: targets !== undefined,
    restartWorkloads: 'System',
    previousBundle: 'Archive',
    ...given,
    given,
  };
}

/** The engine's settings for a request, with defaults for what it leaves out. */
export function settingsOf({ settleMs }: Pick<CaRotationRequest, 'settleMs'>): Settings {
  if (settleMs === undefined) return DEFAULT_SETTINGS;
  return {
    ...DEFAULT_SETTINGS,
    aggregatorSettleMs: settleMs,
    authenticationWatchMs: settleMs,
    tokenWaitLimitMs: settleMs,
  };
}

/** The spec of the operation that does it. */
export function specOf(request: CaRotationRequest): OperationSpec {
  return {
    type: 'CARotation',
    caRotation: { targets: [...request.targets] },
    paused: false,
    restartWorkloads: request.restartWorkloads,
    ...(request.rootCaBundle !== undefined && { rootCaBundle: request.rootCaBundle }),
    ...(request.drain !== undefined && { drain: request.drain }),
    ...(request.rebootMode !== undefined && { rebootMode: request.rebootMode }),
    ...(request.excludeNodes !== undefined && { excludeNodes: request.excludeNodes }),
    ...(request.waitForClientsSeconds !== undefined && { waitForClientsSeconds: request.waitForClientsSeconds }),
    ...(request.waivedClients !== undefined && { waivedClients: request.waivedClients }),
    previousBundle: request.previousBundle,
    ...(request.unreachableEndpoints !== undefined && { unreachableEndpoints: request.unreachableEndpoints }),
    ...(request.workerBatchSize !== undefined && { workerBatchSize: request.workerBatchSize }),
    ...(request.evacuationHook !== undefined && { evacuationHook: request.evacuationHook }),
  };
}
