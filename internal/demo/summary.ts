import type { DemoResult } from './demo.ts';
import type { Proof } from './proofs.ts';

/** Formats the result of a demo for the terminal, without a final newline. */
export function demoSummary({ keys, traffic, proofs, isWhole }: DemoResult): string {
  const { requests, retried, failed, lostWrites, longestStallMs, allDown, failures } = traffic;
  const width = Math.max(...proofs.map(({ target }) => target.length));
  const unproved = proofs.filter(({ holds }) => !holds);
  return [
    'Each old secret worked here before. Now only the new one does:',
    ...proofs.map((proof) => `  ${proof.holds ? '✓' : '✗'} ${proof.target.padEnd(width)}  ${placesOf(proof)}`),
    `Requests: ${requests} sent, ${retried} retried on another API server, ${failed} failed; ${lostWrites} writes lost`,
    `Slowest request: ${seconds(longestStallMs)}. Time without any API server: ${seconds(allDown.totalMs)}`,
    ...(failed === 0 ? [] : ['First failures:', ...failures.slice(0, 5).map((line) => `  ${line}`)]),
    '',
    isWhole
      ? `${keys ? 'Both keys' : 'All nine secrets'} were replaced, and no request failed.`
      : `The demo failed: ${unproved.length} checks failed, ${failed} requests failed, ${lostWrites} writes were lost.`,
  ].join('\n');
}

/** Names the server once, as in `apid on cp1, cp2`. A failure keeps all its details. */
function placesOf({ holds, found }: Proof): string {
  return holds ? found.replaceAll(/, [^,]* on /g, ', ') : `FAILED: ${found}`;
}

function seconds(ms: number): string {
  return `${(ms / 1000).toFixed(1)} s`;
}
