import { resolve } from 'node:path';
import { CA_TARGETS, isCaTarget, type OperationSpec } from '../../../api/v1alpha1/index.ts';
import { type CaRotationRequest, caRotationRequest } from '../../operations/request.ts';
import { DEFAULT_SETTINGS } from '../../rotation/context.ts';
import { CliError } from '../cli-error.ts';
import { clientOptionsOf } from '../clients/options.ts';
import { flag, list, type OptionValues, text } from '../command.ts';
import { workloadOptionsOf } from '../workload-options.ts';

/** The flags that every rotate command has. */
export interface RotateFlags {
  readonly yes: boolean;
  readonly follow: boolean;
  readonly dryRun: boolean;
}

/** What `rotate-ca` was asked to do. */
export type RotateRequest = CaRotationRequest & RotateFlags;

/** Reads `--yes`, `--follow` and `--dry-run`. */
export function rotateFlags(options: OptionValues): RotateFlags {
  return { yes: flag(options, 'yes'), follow: flag(options, 'follow'), dryRun: flag(options, 'dryRun') };
}

/** Reads the options of `rotate-ca`. Errors: `usage`. */
export function readRequest(options: OptionValues, workingDirectory: string): RotateRequest {
  const named = list(options, 'ca');
  const all = flag(options, 'all');
  if (all && named !== undefined) throw new CliError('usage', '--all and --ca cannot be combined');
  const unknown = named?.find((each) => !isCaTarget(each));
  if (unknown !== undefined) {
    throw new CliError('usage', `--ca: unknown CA "${unknown}"; valid values: ${CA_TARGETS.join(', ')}`);
  }
  const chosen = all ? CA_TARGETS : named?.filter(isCaTarget);
  const previousBundle = text(options, 'previousBundle');
  const given: RotateRequest['given'] = {
    ...workloadOptionsOf(options),
    ...clientOptionsOf(options),
    ...(previousBundle !== undefined && { previousBundle: previousBundle === 'remove' ? 'Remove' : 'Archive' }),
    ...unreachableOf(options),
    ...batchSizeOf(text(options, 'workerBatchSize')),
    ...evacuationHookOf(options, workingDirectory),
  };
  return {
    ...caRotationRequest(chosen, given),
    ...rotateFlags(options),
    ...settleOf(text(options, 'settle')),
  };
}

/** What `--unreachable-endpoints` says; nothing where it is not given. */
export function unreachableOf(options: OptionValues): Pick<OperationSpec, 'unreachableEndpoints'> {
  const choice = text(options, 'unreachableEndpoints');
  return choice === undefined ? {} : { unreachableEndpoints: choice === 'report' ? 'Report' : 'Hold' };
}

/** What `--evacuation-hook` says; nothing where it is not given. Errors: `usage`. */
export function evacuationHookOf(
  options: OptionValues,
  workingDirectory: string,
): Pick<OperationSpec, 'evacuationHook'> {
  const given = text(options, 'evacuationHook');
  if (given === undefined) return {};
  const evacuationHook = resolve(workingDirectory, given);
  if (!/\p{C}/u.test(evacuationHook)) return { evacuationHook };
  throw new CliError('usage', '--evacuation-hook: the path contains control characters', 'Nothing was changed.');
}

/** `2s`, `90s` or `2m`, and never longer than the default. */
function settleOf(given: string | undefined): { readonly settleMs?: number } {
  if (given === undefined) return {};
  const match = /^(\d+)(s|m)$/.exec(given);
  const settleMs = Number(match?.[1]) * (match?.[2] === 'm' ? 60_000 : 1_000);
  if (match !== null && settleMs >= 1_000 && settleMs <= DEFAULT_SETTINGS.aggregatorSettleMs) return { settleMs };
  throw new CliError(
    'usage',
    `--settle: expected 1s to ${DEFAULT_SETTINGS.aggregatorSettleMs / 1_000}s; "${given}" was given`,
  );
}

function batchSizeOf(given: string | undefined): Pick<OperationSpec, 'workerBatchSize'> {
  if (given === undefined) return {};
  if (/^[1-9]\d*$/.test(given) && Number(given) <= 500) return { workerBatchSize: Number(given) };
  throw new CliError('usage', `--worker-batch-size: expected a number from 1 to 500, got "${given}"`);
}
