import {
  type KeyRotationSpec,
  type OperationSpec,
  RotationSpec,
  TARGETS,
  targetsOfOperation,
  tracksOf,
} from '../../../api/v1alpha1/index.ts';
import type { ClusterContext } from '../../operations/cluster-view.ts';
import { completionOf } from '../../operations/completion.ts';
import { secretRows } from '../../operations/report/secret-rows.ts';
import { settingsOf } from '../../operations/request.ts';
import { dryRunRotation } from '../../operations/rotation/dry-run.ts';
import { planRotation, type RotationPlan, rotationSpec } from '../../operations/rotation/plan.ts';
import { checkSameRotation, withApprovedNodes } from '../../operations/rotation/resume.ts';
import { startOperation } from '../../operations/start.ts';
import { readEvidence } from '../../store/evidence.ts';
import { CliError } from '../cli-error.ts';
import { flag, type Invocation, list, type OptionValues } from '../command.ts';
import type { ExitName } from '../exit-codes.ts';
import { checkNewRotation, readKeySpec } from '../keys/request.ts';
import { commandFor } from '../open-target.ts';
import { rotate } from './flow.ts';
import { type RotateRequest, readRequest } from './request.ts';
import { rollingOffer } from './rolling-offer.ts';
import type { ShownPlan } from './rotation.ts';
import { rotationDryRunText, rotationPlanText, rotationSummaryText } from './rotation-text.ts';

/** `ichor cluster rotate` */
export function rotateSecrets(invocation: Invocation): Promise<ExitName> {
  const { environment, output } = invocation;
  const asked = readRotation(invocation.options);
  const options = { ...invocation.options, all: false };
  const request = readRequest(options, environment.workingDirectory);
  const keys = readKeySpec(options);
  const approved = list(options, 'approveNode');
  if (asked.compromised) checkLeakOptions(request, keys);
  return rotate(invocation, {
    command: 'rotate',
    purpose: 'rotating secrets',
    request,
    settings: settingsOf(request),
    plan(context) {
      if (asked.targets === undefined) throw new CliError('usage', 'choose the secrets to rotate with --all or --only');
      if (approved !== undefined) throw new CliError('usage', '--approve-node: no rotation is in progress');
      const spec = rotationSpec(asked, {
        ...request.given,
        ...(Object.keys(keys).length > 0 && { keyRotation: keys }),
      });
      checkKeyOptions(spec, keys);
      return shownPlan(context, spec, { request, verbose: output.verbose });
    },
    checkResumable(operation) {
      checkSameRotation(operation, asked);
      if (operation.spec.rotation?.compromised) checkLeakOptions(request, keys);
      return targetsOfOperation(operation);
    },
    resumed: async (operation, view) => ({
      ...request.given,
      ...(operation.spec.keyRotation && { keyRotation: { ...operation.spec.keyRotation, ...keys } }),
      ...((approved || asked.meshInterruptions) && {
        rotation: {
          ...(approved ? await withApprovedNodes(view, operation, approved) : operation.spec.rotation),
          ...(asked.meshInterruptions && { meshInterruptions: (operation.status.joinRotation?.meshTrials ?? 0) + 1 }),
        },
      }),
    }),
    async summary({ operation, observation }, cluster) {
      const completion = completionOf(operation, observation);
      const evidence = await readEvidence(cluster.store, completion.name);
      const value = {
        ...completion,
        secrets: evidence ? secretRows(evidence) : [],
        leftToUser: evidence?.leftToUser ?? [],
      };
      const command = (words: string): string => commandFor(invocation, cluster, words);
      // With a controller, --merge could switch kubectl away from the management cluster.
      return { value, text: rotationSummaryText(value, operation, { command, merges: cluster.kind === 'directory' }) };
    },
  });
}

function readRotation(options: OptionValues): RotationSpec {
  const [named, all] = [list(options, 'only'), flag(options, 'all')];
  if (all && named !== undefined) throw new CliError('usage', '--all and --only cannot be combined');
  const unknown = named?.find((name) => !TARGETS.some((target) => target === name));
  if (unknown !== undefined || named?.length === 0)
    throw new CliError('usage', `--only: unknown secret "${unknown ?? ''}"; valid values: ${TARGETS.join(', ')}`);
  const targets = all ? TARGETS : named && TARGETS.filter((target) => named.includes(target));
  return RotationSpec.parse({
    ...(targets && { targets }),
    ...(flag(options, 'compromised') && { compromised: true }),
    ...(flag(options, 'acceptMeshInterruption') && { meshInterruptions: 1 }),
  });
}

/** Errors: `usage` for a flag that would keep a leaked secret usable. */
function checkLeakOptions({ given }: RotateRequest, keys: KeyRotationSpec): void {
  const conflict = [
    given.previousBundle === 'Archive' && '--previous-bundle archive',
    given.restartWorkloads === 'System' && '--restart-policy system',
    keys.oldTokens === 'Wait' && '--old-tokens wait',
    (keys.retainKeys ?? 0) > 0 && '--retain-keys',
  ].find((each) => each !== false);
  if (conflict !== undefined) throw new CliError('usage', `--compromised cannot be combined with ${conflict}`);
}

/** Errors: `usage` for a flag of a key that is not rotated. */
function checkKeyOptions(spec: OperationSpec, keys: KeyRotationSpec): void {
  const targets = spec.keyRotation?.targets;
  if (tracksOf(spec).includes('keys')) checkNewRotation({ ...keys, ...(targets && { targets }) }, '--only');
  else if (Object.keys(keys).length > 0)
    throw new CliError('usage', 'an option for the keys was given, but --only names neither key');
}

async function shownPlan(
  context: ClusterContext,
  spec: OperationSpec,
  { request, verbose }: { readonly request: RotateRequest; readonly verbose: boolean },
): Promise<ShownPlan> {
  const { settleMs } = request;
  const plan = await planRotation(context, spec, settleMs === undefined ? {} : { settleMs });
  const rolling: RotationPlan = { ...plan, spec: { ...plan.spec, restartWorkloads: 'Rolling' } };
  // After a leak, Rolling is the default.
  const leftRunning = spec.restartWorkloads === 'Rolling' ? [] : (plan.value.ca?.podsToRestart ?? []);
  return {
    value: plan.value,
    targets: plan.value.targets,
    access: plan.observation.access,
    text: rotationPlanText(plan, verbose),
    blocked: plan.blocked,
    hasHandoff: plan.value.stages.some(({ name }) => name === 'AwaitingCredentials'),
    start: (name, annotations) => startOperation(context.store, plan, name, annotations),
    recommendation: rollingOffer(request, leftRunning, (...args) => startOperation(context.store, rolling, ...args)),
    async dryRun() {
      const found = await dryRunRotation(context, plan);
      return { value: { dryRun: found }, text: rotationDryRunText(plan, found) };
    },
  };
}
