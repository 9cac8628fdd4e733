import type { NamedPlan } from '../../operations/plan/plan.ts';
import type { Plan, PlanStage } from '../../rotation/ca/plan.ts';
import { duration } from '../progress/render.ts';

/** The plan of a CA rotation: what a person decides on, and with `verbose` every step and check. */
export function planText(plan: NamedPlan, verbose: boolean): string {
  const { targets, controlPlanes, workers, stages, pointOfNoReturn } = plan;
  const hasHandoff = stages.some((stage) => stage.name === 'AwaitingCredentials');
  const without = [
    ...(hasHandoff ? ['the hand-off'] : []),
    ...(stages.some((stage) => stage.aroundReboot !== undefined) ? ['the evacuation hook'] : []),
  ];
  return [
    `Plan: rotate the ${targets.map(({ title }) => title).join(', the ')}`,
    `  control planes  ${controlPlanes.join(', ') || 'none'}`,
    `  workers         ${workers.join(', ') || 'none'}`,
    '',
    'Stages:',
    ...stages
      .filter((stage) => stage.name !== 'Pending')
      .flatMap((stage) => [stageLine(stage), ...(verbose ? stepLines(stage) : [])]),
    `About ${duration(plan.aboutMs)} in total${without.length === 0 ? '' : `, plus ${without.join(' and ')}`}.`,
    rebootText(plan),
    ...section(
      'Temporarily unavailable:',
      plan.unavailable.map(
        ({ what, times, aboutMsEach }) =>
          `${what}: ${times} ${times === 1 ? 'time' : 'times'}, about ${duration(aboutMsEach)} each`,
      ),
    ),
    ...section('Warnings:', plan.warnings),
    ...section(
      'Pods that have loaded the current Kubernetes CA and may need a restart:',
      plan.podsToRestart.map(podsLine),
    ),
    ...(verbose ? section('Safety checks:', checkLines(plan.checks)) : []),
    '',
    `Point of no return: ${pointOfNoReturn.stage} (${pointOfNoReturn.why}). Until then, ichor operation abort rolls the rotation back.`,
    ...(verbose ? [] : ['--verbose shows every step and safety check.']),
  ].join('\n');
}

function stageLine({ name, summary, aboutMs }: PlanStage): string {
  return `  ${name}: ${summary} (${aboutMs === undefined ? 'no time limit' : `about ${duration(aboutMs)}`})`;
}

function stepLines(stage: PlanStage): string[] {
  return [
    ...(stage.toldFirst === undefined
      ? []
      : [
          `    first, remove the old ${stage.toldFirst.titles.join(' and ')} from ${orderText(stage.toldFirst.machines)}`,
        ]),
    ...(stage.told.length === 0
      ? []
      : [
          `    apply the config to ${orderText(stage.told)}${stage.last === undefined ? '' : `; last control plane: ${stage.last}`}`,
        ]),
    ...(stage.reboots.length === 0
      ? []
      : [
          `    then reboot one at a time: ${stage.reboots.join(', ')}${stage.reboots.length > 1 ? '; the etcd leader last' : ''}${stage.rebootsSkippable ? ' (skipped for a node that already serves the new certificate)' : ''}`,
        ]),
    ...(stage.aroundReboot === undefined ? [] : [`    each reboot: ${stage.aroundReboot.join(', ')}`]),
    ...stage.waits.map((wait) => `    wait until ${wait}`),
  ];
}

function orderText(machines: readonly (readonly string[])[]): string {
  return machines.map((batch) => batch.join(' + ')).join(', ');
}

function rebootText({ reboots: { atLeast, atMost } }: Plan): string {
  if (atMost === 0) return 'No node is rebooted.';
  return atLeast === atMost
    ? `${atMost} control plane reboots; workers are not rebooted.`
    : `${atLeast} to ${atMost} control plane reboots; workers are not rebooted.`;
}

const WHEN: readonly (readonly [keyof Plan['checks'], string])[] = [
  ['start', 'the start'],
  ['change', 'each config change'],
  ['reboot', 'each reboot'],
  ['stage', 'the end of each stage'],
];

/** Every check once, with when it is asked. */
function checkLines(checks: Plan['checks']): string[] {
  const all = [...new Set(WHEN.flatMap(([when]) => checks[when]))];
  return all.map((check) => {
    const times = WHEN.filter(([when]) => checks[when].includes(check)).map(([, words]) => words);
    return `${check} (before ${times.join(', ')})`;
  });
}

/** As many pods of one owner as people read; programs get all of them. */
const NAMED_PODS = 5;

function podsLine({ owner, pods, restartable, system }: NamedPlan['podsToRestart'][number]): string {
  const more = pods.length - NAMED_PODS;
  const names = `${pods.slice(0, NAMED_PODS).join(', ')}${more > 0 ? ` and ${more} more` : ''}`;
  return `${owner}: ${names}${system === undefined ? '' : ` (system: ${system})`}${restartable ? '' : ' (restart these yourself)'}`;
}

/** A titled list after an empty line, or nothing if it is empty. */
export function section(title: string, lines: readonly string[]): string[] {
  return lines.length === 0 ? [] : ['', title, ...lines.map((line) => `  - ${line}`)];
}
