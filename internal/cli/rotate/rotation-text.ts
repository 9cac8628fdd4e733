import { type OperationSpec, TARGETS, type TalosOperation } from '../../../api/v1alpha1/index.ts';
import type { Completion } from '../../operations/completion.ts';
import { kubeDryRunText } from '../../operations/plan/dry-run-kubernetes.ts';
import type { SecretRow } from '../../operations/report/secret-rows.ts';
import type { RotationDryRun } from '../../operations/rotation/dry-run.ts';
import type { RotationPlan, RotationPlanValue } from '../../operations/rotation/plan.ts';
import { descriptorsOf } from '../../rotation/ca/targets/index.ts';
import { someNames } from '../../rotation/names.ts';
import { keyNextSteps, keyPlanText, keyWarnings } from '../keys/text.ts';
import { duration } from '../progress/render.ts';
import { workloadLines } from '../workloads-text.ts';
import { dryRunText } from './dry-run-text.ts';
import { planText, section } from './plan-text.ts';

/** The plan of `cluster rotate`: what a person decides on, and with `verbose` the details of each family of secrets. */
export function rotationPlanText(plan: RotationPlan, verbose: boolean): string {
  const { value, spec } = plan;
  const { targets, compromised, stages, pointOfNoReturn } = value;
  const what = targets.length === TARGETS.length ? 'all nine secrets' : targets.join(', ');
  const head = `Plan: rotate ${what}${compromised ? ' after a leak' : ''}`;
  if (plan.blocked !== undefined) return head;
  return [
    head,
    ...nodeLines(value),
    '',
    ...stages.filter(({ name }) => name !== 'Pending').map(({ name, summary }) => `  ${name.padEnd(21)}${summary}`),
    '',
    timeLine(value),
    ...section('Interruptions:', interruptions(value, spec)),
    ...section('Warnings:', value.warnings),
    ...(verbose && value.ca ? ['', planText(value.ca, true)] : []),
    ...(verbose && plan.keys ? ['', keyPlanText(plan.keys)] : []),
    '',
    `Point of no return: ${pointOfNoReturn.stage} (${pointOfNoReturn.why}).`,
  ].join('\n');
}

/** After a leak the list is complete, because the user confirms it. */
function nodeLines({ nodes, compromised }: RotationPlanValue): string[] {
  if (compromised) {
    const width = Math.max(...nodes.map(({ name }) => name.length));
    const lines = nodes.map(({ name, role, address }) => `${name.padEnd(width)}  ${address} (${role})`);
    return section('Only these nodes get the new secrets. Check that each one is yours:', lines);
  }
  const named = (role: string): string => someNames(nodes.filter((node) => node.role === role).map(({ name }) => name));
  return [`  control planes  ${named('controlplane')}`, `  workers         ${named('worker') || 'none'}`];
}

function timeLine({ aboutMs, stages, keys }: RotationPlanValue): string {
  const extras = [
    stages.some(({ name }) => name === 'AwaitingCredentials') && 'the hand-off',
    keys?.encryption && 'the rewriting',
    keys && keys.tokenWaitMs > 0 && `up to ${duration(keys.tokenWaitMs)} for old tokens`,
  ].filter((each) => typeof each === 'string');
  return `About ${duration(aboutMs)}${extras.length === 0 ? '' : `, plus ${extras.join(' and ')}`}.`;
}

const RESTARTS: Readonly<Record<OperationSpec['restartWorkloads'], string | undefined>> = {
  Rolling: 'every workload restarts, at most twice',
  System: 'networking and DNS pods restart, at most twice',
  Wait: 'Ichor waits until you have restarted the workloads',
  Never: undefined,
};

function interruptions(value: RotationPlanValue, spec: OperationSpec): string[] {
  const { apiServerRestarts, reboots, targets, nodes } = value;
  const isAlone = nodes.filter(({ role }) => role === 'controlplane').length === 1;
  const how = isAlone ? 'the Kubernetes API is down during each' : 'one at a time';
  const count = reboots.atLeast === reboots.atMost ? reboots.atMost : `${reboots.atLeast} to ${reboots.atMost}`;
  return [
    apiServerRestarts > 0 && `${apiServerRestarts} API server restart${apiServerRestarts === 1 ? '' : 's'}, ${how}`,
    reboots.atMost > 0 &&
      `${count} reboot${reboots.atMost === 1 ? '' : 's'}, ${isAlone ? 'the Kubernetes API is down while the control plane reboots' : how}`,
    targets.includes('talos') && 'open Talos API connections are closed at the end',
    (targets.includes('kubernetes') || targets.includes('service-account')) && RESTARTS[spec.restartWorkloads],
  ].filter((line) => typeof line === 'string');
}

/** The result of a dry run. */
export function rotationDryRunText(plan: RotationPlan, { ca, keys, restarts, join }: RotationDryRun): string {
  const { blocked } = plan;
  if (blocked !== undefined) return `The rotation cannot start: ${blocked.message}\n${blocked.advice}`;
  const accepted = (results: RotationDryRun['join'], what: string): string[] =>
    [...Map.groupBy(results, ({ machine }) => machine)].flatMap(([machine, own]) => [
      `${machine} accepts ${what}.`,
      ...new Set(own.flatMap(({ warnings }) => warnings.map((warning) => `  Warning: ${warning}`))),
    ]);
  return [
    ...accepted(join, 'the new join secrets'),
    ...accepted(keys, 'the new keys'),
    ...restarts.map(kubeDryRunText),
    plan.ca && ca ? dryRunText(plan.ca, ca) : 'Dry run: nothing was changed.',
  ].join('\n');
}

/** A completed `cluster rotate`. */
export interface RotationSummary extends Completion {
  readonly secrets: readonly SecretRow[];
  readonly leftToUser: readonly string[];
}

const RESULTS: Readonly<Record<SecretRow['result'], string>> = {
  refused: 'replaced; the old value is refused',
  indirect: 'replaced; verified from what the nodes report',
  'not verified': 'replaced; the old value could not be tried everywhere',
  'not rotated': 'not rotated',
};

/** The summary of a completed rotation, with the steps that are left. */
export function rotationSummaryText(
  { name, uid, tookMs, message, secrets, certificates, leftToUser }: RotationSummary,
  operation: TalosOperation | undefined,
  { command, merges }: { readonly command: (words: string) => string; readonly merges: boolean },
): string {
  const keys = operation?.status.keyRotation;
  const hasNewCredentials = descriptorsOf(certificates.map((each) => each.name)).some(({ handOff }) => handOff);
  return [
    `rotated: operation ${name} (uid ${uid})${tookMs === undefined ? '' : `, ${duration(tookMs)}`}`,
    ...secrets.map(({ target, result }) => `  ${target.padEnd(23)}${RESULTS[result]}`),
    message,
    ...workloadLines(operation),
    ...(keys ? keyWarnings(keys) : []),
    ...section('Next steps:', [
      ...(hasNewCredentials && merges
        ? [`Update talosctl and kubectl: ${command('cluster credentials --merge')}`]
        : []),
      'Replace every copy of the bundle, and regenerate saved machine configs. An old config would restore the old secrets.',
      ...(keys ? keyNextSteps(keys) : []),
      'Back up the new bundle with ichor cluster bundle-export, and etcd with ichor etcd backup now.',
    ]),
    ...section('Only you can change:', leftToUser),
  ].join('\n');
}
