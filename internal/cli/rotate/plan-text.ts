import { TARGETS } from '../../../api/v1alpha1/index.ts';
import type { ClientList } from '../../operations/clients/list.ts';
import type { RotationPlan } from '../../operations/plan/plan.ts';
import { COPIES_ELSEWHERE } from '../../operations/stale/stale-copies.ts';
import { someNames } from '../../rotation/names.ts';
import { type Note, noteText, type Rank } from '../../rotation/notes.ts';
import { OWN_SNAPSHOT } from '../../rotation/owner-steps/afterwards.ts';
import type { Plan } from '../../rotation/plan.ts';
import { sourceLines } from '../../rotation/source/plan.ts';
import { judged } from '../../rotation/workloads/plan.ts';
import { accessLines, previewLines } from '../clients/text.ts';
import { megabytes } from '../progress/activity-text.ts';
import { duration } from '../progress/render.ts';
import { checkLines, podsLine, stepLines, verdictLine } from './plan-details.ts';

/** What the CLI adds to a plan. */
export interface PlanExtras {
  readonly verbose: boolean;
  readonly clients?: ClientList | undefined;
  /** Warnings about the copies of the secrets that the rotation does not update. */
  readonly staleLines?: readonly string[];
  /** Completes a command with the options that select this cluster. */
  readonly command?: (words: string) => string;
}

const MORE = '--verbose adds every step and check, and general advice.';

const STALE_ELSEWHERE = `${COPIES_ELSEWHERE.what} will be stale, and would bring the old secrets back. ${COPIES_ELSEWHERE.refresh}`;

/** Formats a plan: what changes, what is interrupted, who loses access, and last what the owner must decide or do. */
export function planText(plan: RotationPlan, extras: PlanExtras): string {
  const { value, observation } = plan;
  const { verbose, staleLines = [], command = (words) => `ichor ${words}` } = extras;
  const texts = (...ranks: Rank[]): string[] =>
    shownNotes(value, ranks, verbose).map((note) => (verbose ? undefined : note.brief) ?? noteText(note));
  const title = `Plan: ${goal(value)}`;
  const warnings = section('Warnings:', [...texts('risk', 'check'), ...staleLines]);
  if (plan.blocked !== undefined) return [title, ...warnings].join('\n');
  const { access } = observation;
  const listsAccess = access !== undefined && (verbose || access.items.length + access.unread.length > 0);
  const reboots = value.reboots.atLeast > 0;
  return [
    title,
    ...stageLines(value, verbose),
    ...(value.source ? sourceLines(value.source) : []),
    ...keyLines(plan),
    ...(value.compromised ? [] : [nodesLine(value)]),
    [timeLine(plan), ...(reboots ? [] : [rebootLine(value)]), ...transferLines(value)].join(' '),
    ...abortLines(value, command('operation abort')),
    ...(verbose ? detailLines(plan, texts('background')) : [MORE]),
    ...section('Interruptions:', [
      ...(reboots ? [rebootLine(value) + assumedReboots(value)] : []),
      ...outageLines(value),
      ...texts('interruption'),
    ]),
    ...section('Who is cut off:', texts('lockout')),
    ...clientLines(extras, command('cluster clients')),
    ...(listsAccess ? ['', 'Access that the rotation does not remove:', ...indented(accessLines(access))] : []),
    ...section(
      'Only these nodes get the new secrets. Check that each one is yours:',
      value.compromised ? addressLines(value) : [],
    ),
    ...warnings,
    plan.isIdentityWeak ? OWN_SNAPSHOT : backupLine(value.lastBackupAt, observation.now, command('etcd backup now')),
  ].join('\n');
}

/** What a prompt needs of a plan whose start has left the screen. */
export function recapText(plan: RotationPlan): string {
  const { value } = plan;
  const cost = [`About ${totalTime(value)}.`, rebootLine(value), ...downtimeLines(plan)];
  return `In short: ${goal(value)}. ${cost.join(' ')}`;
}

function goal({ targets, compromised }: Plan): string {
  const what = targets.length === TARGETS.length ? 'all nine secrets' : targets.join(', ');
  return `rotate ${what}${compromised ? ' after a leak' : ''}`;
}

function shownNotes({ notes }: Plan, ranks: readonly Rank[], verbose: boolean): Note[] {
  return notes.filter(({ rank, isGeneral, brief }) => ranks.includes(rank) && (verbose || !isGeneral || brief));
}

/** The sections that `--verbose` adds. */
function detailLines({ value, spec, workloads, podsToRestart }: RotationPlan, background: readonly string[]): string[] {
  const verdicts = judged(spec, workloads);
  const spared = new Set(verdicts.filter(({ verdict }) => verdict === 'unaffected').map(({ owner }) => owner));
  return [
    ...section('Safety checks:', value.ca ? checkLines(value.ca.checks) : []),
    ...section('Good to know:', [...background, STALE_ELSEWHERE]),
    ...section(
      'Pods that have loaded the current Kubernetes CA and may need a restart:',
      podsToRestart.filter(({ owner }) => !spared.has(owner)).map(podsLine),
    ),
    ...section('Workloads:', verdicts.map(verdictLine)),
  ];
}

function stageLines({ stages, ca }: Plan, verbose: boolean): string[] {
  return stages.slice(1).flatMap(({ name, summary }) => {
    const steps = verbose ? ca?.stages.find((each) => each.name === name) : undefined;
    return [`  ${name.padEnd(21)}${summary}`, ...(steps ? stepLines(steps) : [])];
  });
}

function keyLines({ value, spec }: RotationPlan): string[] {
  const encryption = value.keys?.encryption;
  if (encryption === undefined) return [];
  const { from, to, resources, removes } = encryption;
  const history = spec.keyRotation?.purgeHistory
    ? 'Earlier revisions are purged from etcd'
    : "etcd's history keeps the old values (see --purge-history)";
  const names = resources.join(', ');
  if (from === to && to.startsWith('kms:'))
    return [`Ichor rewrites ${names} with the current key of ${to}. Rotate that key in the KMS first. ${history}.`];
  const others = removes.filter((name) => name !== to);
  const role = removes.includes(to) ? `replaces the old ${to} under the same name` : `is named ${to}`;
  const removed = others.length > 0 ? ` Old keys removed: ${others.join(', ')}.` : '';
  return [`A new key encrypts ${names}, and ${role}.${removed} ${history}.`];
}

function nodesLine({ nodes }: Plan): string {
  const named = (role: string): string => someNames(nodes.filter((node) => node.role === role).map(({ name }) => name));
  return `Control planes: ${named('controlplane')}. Workers: ${named('worker') || 'none affected'}.`;
}

function addressLines({ nodes }: Plan): string[] {
  const width = Math.max(...nodes.map(({ name }) => name.length));
  return nodes.map(({ name, role, address }) => `${name.padEnd(width)}  ${address} (${role})`);
}

function backupLine(takenAt: string | null, now: number, command: string): string {
  if (takenAt === null) return `Last etcd backup: none by Ichor. To take one, run: ${command}`;
  return `Last etcd backup: ${takenAt.slice(0, 16)}Z, ${duration(Math.max(0, now - Date.parse(takenAt)))} ago.`;
}

function clientLines({ clients, verbose }: PlanExtras, command: string): string[] {
  if (clients === undefined) return [];
  const hasNews = !clients.complete || clients.clients.length + clients.gaps.length > 0;
  return verbose || hasNews ? indented(previewLines(clients, verbose, command)) : [];
}

function rebootLine({ reboots: { atLeast, atMost }, rebootsWorkers }: Plan): string {
  if (atLeast === 0) return atMost === 0 ? 'No node reboots.' : 'No reboot is planned.';
  const count = `${atLeast === atMost ? atMost : `${atLeast} to ${atMost}`} reboot${atMost === 1 ? '' : 's'}`;
  return `${count}, one at a time: ${rebootsWorkers ? 'every node, workers included' : 'control planes only'}.`;
}

function assumedReboots({ reboots: { atLeast, atMost } }: Plan): string {
  return atLeast === atMost ? '' : ` The estimates assume ${atLeast}.`;
}

/** With one control plane, every outage takes the whole API down. */
function downtimeLines({ value: { outages }, observation }: RotationPlan): string[] {
  const isAlone = observation.machines.filter(({ role }) => role === 'controlplane').length === 1;
  const ms = outages.reduce((sum, { times, aboutMsEach }) => sum + times * aboutMsEach, 0);
  return isAlone && ms > 0 ? [`The Kubernetes API is down for about ${duration(ms)}.`] : [];
}

function outageLines({ outages }: Plan): string[] {
  return outages.map(
    ({ what, times, aboutMsEach }) =>
      `${what.charAt(0).toUpperCase()}${what.slice(1)}: ${times} time${times === 1 ? '' : 's'}, about ${duration(aboutMsEach)} each.`,
  );
}

function totalTime({ aboutMs }: Plan): string {
  return aboutMs < 120_000 ? duration(aboutMs) : `${Math.round(aboutMs / 60_000)} min`;
}

function timeLine({ value, spec }: RotationPlan): string {
  const { stages, keys, reboots } = value;
  const extras = [
    stages.some(({ name }) => name === 'AwaitingCredentials') && 'the hand-off',
    spec.evacuationHook !== undefined && reboots.atLeast > 0 && 'the evacuation hook',
    keys && keys.tokenWaitMs > 0 && `up to ${duration(keys.tokenWaitMs)} for old tokens`,
  ].filter((each) => typeof each === 'string');
  return `About ${totalTime(value)} in total${extras.length === 0 ? '' : `, plus ${extras.join(' and ')}`}.`;
}

function transferLines({ keys }: Plan): string[] {
  const { transferBytes = 0 } = keys ?? {};
  return transferBytes < 1e6 ? [] : [`The plan and the rotation transfer about ${megabytes(transferBytes)}.`];
}

function abortLines({ pointOfNoReturn: { stage, why }, stages, join }: Plan, command: string): string[] {
  if (stage === 'Accepting') return [`Point of no return: the start (${why}).`];
  const asks = stage === 'Issuing' && stages.some(({ name }) => name === 'AwaitingCredentials');
  const except = join.length > 0 ? ` all but ${join.join(', ')}` : '';
  return [
    `Point of no return: ${stage}${asks ? ', after the hand-off' : ` (${why})`}. Until then, this rolls back${except}: ${command}`,
  ];
}

function indented(lines: readonly string[]): string[] {
  return lines.map((line) => `  ${line}`);
}

/** A titled list after an empty line, or nothing if it is empty. */
export function section(title: string, lines: readonly string[]): string[] {
  return lines.length === 0 ? [] : ['', title, ...lines.map((line) => `  - ${line}`)];
}
