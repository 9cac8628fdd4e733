import type { DemoResult } from './demo.ts';

/** Formats the result of a demo for the terminal, without a final newline. */
export function demoSummary(result: DemoResult): string {
  const { traffic, stages, reboots, proofs, isWhole } = result;
  const failed = proofs.filter((proof) => !proof.holds);
  const width = Math.max(0, ...stages.map(({ stage }) => stage.length));
  return [
    'Proofs:',
    ...proofs.map(({ what, holds, found }) => `  ${holds ? 'yes' : 'NO '}  ${what}${holds ? '' : ` (${found})`}`),
    '',
    `Rotation: complete after ${seconds(stages.reduce((sum, { ms }) => sum + ms, 0))}`,
    ...stages.map(({ stage, ms }) => `  ${stage.padEnd(width)}  ${seconds(ms)}`),
    `Reboots: ${reboots.map(({ machine, times }) => `${machine} ${times}`).join(', ')}`,
    `Requests: ${traffic.requests} across all API servers; failed ${traffic.failed}, retried on another server ${traffic.retried}, acknowledged writes lost ${traffic.lostWrites}`,
    `Slowest request: ${seconds(traffic.longestStallMs)}`,
    `Time without any API server: ${seconds(traffic.allDown.totalMs)}`,
    ...(traffic.failed === 0 ? [] : ['First failures:', ...traffic.failures.slice(0, 5).map((line) => `  ${line}`)]),
    '',
    isWhole
      ? `${result.keys ? 'Both keys' : 'All nine secrets'} were replaced, and no request failed.`
      : `The demo failed: ${failed.length} checks failed, ${traffic.failed} requests failed, ${traffic.lostWrites} writes were lost.`,
  ].join('\n');
}

function seconds(ms: number): string {
  return `${(ms / 1000).toFixed(1)} s`;
}
