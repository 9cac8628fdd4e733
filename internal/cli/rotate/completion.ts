import type { Completion } from '../../operations/completion.ts';
import { duration } from '../progress/render.ts';

/** The report for people: the operation, old and new fingerprints, and what each machine says it trusts now. */
export function completionText(completion: Completion): string {
  const { name, uid, tookMs, message, certificates, machines } = completion;
  return [
    `rotated: operation ${name} (uid ${uid})${tookMs === undefined ? '' : `, ${duration(tookMs)}`}`,
    ...(message === '' ? [] : [message]),
    ...certificates.map((each) => `  ${each.name}: ${short(each.old)} -> ${short(each.new)}`),
    ...(machines.length === 0 ? [] : ['each machine says that it trusts:']),
    ...machines.map(({ machine, fingerprints }) => {
      const texts = Object.entries(fingerprints).map(([target, found]) => `${target} ${found.map(short).join(' ')}`);
      return `  ${machine}: ${texts.join(', ') || 'none of them (not concerned)'}`;
    }),
    'The bundle changed: keep a copy of secrets.yaml where you keep your backups (ichor cluster bundle-export).',
  ].join('\n');
}

/** As much of a fingerprint as people compare. */
function short(fingerprint: string): string {
  return fingerprint.slice(0, 16);
}
