import { isSearchable } from '../../pkg/pki/index.ts';
import type { LaneReport, StepReport } from './model.ts';

/** How an outcome is shown. */
export const WORDS = { passed: 'passed', failed: 'FAILED', 'not-done': 'skipped', incomplete: 'incomplete' } as const;

/** How a step's outcome is shown. One that has checked something was not skipped. */
export function wordOf({ outcome, checks }: Pick<StepReport, 'outcome' | 'checks'>): string {
  return outcome === 'not-done' && checks.length > 0 ? WORDS.incomplete : WORDS[outcome];
}

/** What the output and the report say about a lab. */
export const SIMULATED = 'This is a simulated lab, so the result says nothing about real hardware.';

/** A report for people, in Markdown. */
export function reportText(report: LaneReport): string {
  const { cluster, machines, steps } = report;
  return [
    `# Verification on a ${cluster.simulated ? 'simulated ' : ''}cluster: ${WORDS[report.outcome]}`,
    '',
    `Cluster ${literal(cluster.name)} at ${literal(cluster.endpoint ?? 'an unknown endpoint')}.${cluster.simulated ? ` ${SIMULATED}` : ''}`,
    '',
    `ichor ${report.ichor}, ${report.startedAt} to ${report.endedAt}.`,
    '',
    '| node | role | Talos | kubelet |',
    '|---|---|---|---|',
    ...machines.map((each) => `| ${each.name} | ${each.role} | ${each.talos} | ${each.kubelet} |`),
    '',
    '| step | description | outcome | duration |',
    '|---|---|---|---|',
    ...steps.map((step) => `| [${step.id}](#${step.id}) | ${step.title} | ${wordOf(step)} | ${seconds(step.tookMs)} |`),
    ...steps.flatMap(stepText),
    '',
  ].join('\n');
}

function stepText(step: StepReport): string[] {
  const figures = Object.entries(step.figures);
  return [
    '',
    `## ${step.id}`,
    '',
    `${step.title}: ${wordOf(step)}${step.why === undefined ? '' : ` (${step.why})`}.`,
    ...(step.checks.length === 0
      ? []
      : [
          '',
          '| | expected | found |',
          '|---|---|---|',
          ...step.checks.map(({ ok, what, found }) => `| ${ok ? 'ok' : '**no**'} | ${cell(what)} | ${cell(found)} |`),
        ]),
    ...(figures.length === 0 ? [] : ['', ...figures.map(([name, value]) => `- ${name}: ${value}`)]),
  ];
}

/** Escapes text for a Markdown table cell, which a pipe or a newline would end. */
function cell(text: string): string {
  return text.replaceAll('|', '\\|').replaceAll('\n', ' ');
}

/** Escapes text that Markdown would read as markup. */
function literal(text: string): string {
  return cell(text.replaceAll(/[\\`*_<>[\]&]/g, '\\$&'));
}

function seconds(ms: number): string {
  return `${(ms / 1000).toFixed(0)} s`;
}

/**
 * Throws if a report contains key material. No step should record a key, but reports are shared with others, so each is
 * checked before it is written.
 */
export function assertNoSecrets(text: string, secrets: readonly string[]): void {
  const found =
    /PRIVATE KEY|AGE-SECRET-KEY/.test(text) || secrets.some((secret) => isSearchable(secret) && text.includes(secret));
  if (found) throw new Error('the report would hold key material and was not written; please report this');
}
