import type { Completion } from '../../operations/completion.ts';
import { duration } from '../progress/render.ts';

/** The report for people: the operation, old and new fingerprints, and what each machine says it trusts now. */
export function completionText(completion: Completion): string {
  const { name, uid, tookMs, message, certificates, machines } = completion;
  return [
    `rotated: operation ${name} (uid ${uid})${tookMs === undefined ? '' : `, ${duration(tookMs)}`}`,
    ...(message === '' ? [] : [message]),
    ...certificates.map((each) => `  ${each.name}: ${short(each.old)} -> ${short(each.new)}`),
    ...(machines.length === 0 ? [] : ['CAs that each node now trusts:']),
    ...machines.map(({ machine, fingerprints }) => {
      const texts = Object.entries(fingerprints).map(([target, found]) => `${target} ${found.map(short).join(' ')}`);
      return `  ${machine}: ${texts.join(', ') || 'not affected'}`;
    }),
    'The bundle has changed. Back it up with ichor cluster bundle-export.',
  ].join('\n');
}

/** As much of a fingerprint as people compare. */
function short(fingerprint: string): string {
  return fingerprint.slice(0, 16);
}
