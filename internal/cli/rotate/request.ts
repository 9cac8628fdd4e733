import { resolve } from 'node:path';
import {
  CA_TARGETS,
  KEY_TARGETS,
  type OperationSpec,
  TARGETS,
  type Target,
  tracksOf,
} from '../../../api/v1alpha1/index.ts';
import { type RotateCommand, type RotationRequest, specOf } from '../../operations/request.ts';
import { DEFAULT_SETTINGS } from '../../rotation/context.ts';
import { CliError } from '../cli-error.ts';
import { clientOptionsOf } from '../clients/options.ts';
import { flag, list, type OptionValues, text } from '../command.ts';
import { parseSeconds } from '../duration.ts';
import { checkNewRotation, readKeySpec } from '../keys/request.ts';
import { workloadOptionsOf } from '../workload-options.ts';

/** The flag with which each command chooses its secrets. */
const SELECTORS = {
  rotate: { name: 'only', noun: 'secret', known: TARGETS },
  'rotate-ca': { name: 'ca', noun: 'CA', known: CA_TARGETS },
  'rotate-key': { name: 'key', noun: 'key', known: KEY_TARGETS },
} as const;

/** Translates the flags of a rotate command. Errors: `usage`. */
export function readRequest(command: RotateCommand, options: OptionValues, workingDirectory: string): RotationRequest {
  const previousBundle = text(options, 'previousBundle');
  return {
    command,
    targets: targetsOf(command, options),
    given: {
      ...workloadOptionsOf(options),
      ...clientOptionsOf(options),
      ...(previousBundle !== undefined && { previousBundle: previousBundle === 'remove' ? 'Remove' : 'Archive' }),
      ...unreachableOf(options),
      ...batchSizeOf(text(options, 'workerBatchSize')),
      ...evacuationHookOf(options, workingDirectory),
    },
    keys: readKeySpec(options),
    rotation: {
      ...(flag(options, 'compromised') && { compromised: true }),
      ...(flag(options, 'acceptMeshInterruption') && { meshInterruptions: 1 }),
    },
    approveNodes: list(options, 'approveNode'),
    ...settleOf(text(options, 'settle')),
  };
}

function targetsOf(command: RotateCommand, options: OptionValues): readonly Target[] | undefined {
  const { name, noun, known } = SELECTORS[command];
  const named = list(options, name);
  if (flag(options, 'all')) {
    if (named === undefined) return known;
    throw new CliError('usage', `--all and --${name} cannot be combined`);
  }
  const unknown = named?.find((each) => !known.some((target) => target === each));
  if (unknown === undefined) return named && TARGETS.filter((target) => named.includes(target));
  throw new CliError('usage', `--${name}: unknown ${noun} "${unknown}"; valid values: ${known.join(', ')}`);
}

/** Validates the request for a new rotation. Errors: `usage` if it selects no secret or has a flag without effect. */
export function checkNewRequest(request: RotationRequest): void {
  const { command, targets, approveNodes, keys = {} } = request;
  if (command === 'rotate' && targets === undefined)
    throw new CliError('usage', 'choose the secrets to rotate with --all, --only or --to');
  if (approveNodes !== undefined) throw new CliError('usage', '--approve-node: no rotation is in progress');
  const spec = specOf(request);
  if (tracksOf(spec).includes('keys'))
    checkNewRotation({ ...keys, targets: spec.keyRotation?.targets }, `--${SELECTORS[command].name}`);
  else if (Object.keys(keys).length > 0)
    throw new CliError('usage', 'an option for the keys was given, but --only names neither key');
}

/** Reads `--unreachable-endpoints`. The result is empty if the option is not given. */
export function unreachableOf(options: OptionValues): Pick<OperationSpec, 'unreachableEndpoints'> {
  const choice = text(options, 'unreachableEndpoints');
  return choice === undefined ? {} : { unreachableEndpoints: choice === 'report' ? 'Report' : 'Hold' };
}

/** Reads `--evacuation-hook`. The result is empty if the option is not given. Errors: `usage`. */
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

/** Parses a settle time such as `2s`, `90s` or `2m`. It may not exceed the default. */
export function settleOf(given: string | undefined): { readonly settleMs?: number } {
  if (given === undefined) return {};
  const settleMs = (parseSeconds(given) ?? 0) * 1_000;
  if (settleMs >= 1_000 && settleMs <= DEFAULT_SETTINGS.aggregatorSettleMs) return { settleMs };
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
