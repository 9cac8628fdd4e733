import type { Completion } from '../../operations/completion.ts';
import { descriptorsOf } from '../../rotation/ca/targets/index.ts';
import { duration } from '../progress/render.ts';

/** The report for people: the operation, old and new fingerprints, and what each machine says it trusts now. */
export function completionText(completion: Completion, mergeCommand: string | undefined): string {
  const { name, uid, tookMs, message, certificates, machines } = completion;
  const hasNewCredentials = descriptorsOf(certificates.map((each) => each.name)).some(({ handOff }) => handOff);
  return [
    `rotated: operation ${name} (uid ${uid})${tookMs === undefined ? '' : `, ${duration(tookMs)}`}`,
    ...(message === '' ? [] : [message]),
    ...certificates.map((each) => `  ${each.name}: ${short(each.old)} -> ${short(each.new)}`),
    ...(machines.length === 0 ? [] : ['CAs that each node now trusts:']),
    ...machines.map(({ machine, fingerprints }) => {
      const texts = Object.entries(fingerprints).map(([target, found]) => `${target} ${found.map(short).join(' ')}`);
      return `  ${machine}: ${texts.join(', ') || 'not affected'}`;
    }),
    ...(hasNewCredentials && mergeCommand !== undefined
      ? [`If talosctl or kubectl still uses the old credentials, run: ${mergeCommand}`]
      : []),
    'The bundle has changed. Back it up with ichor cluster bundle-export.',
  ].join('\n');
}

/** As much of a fingerprint as people compare. */
function short(fingerprint: string): string {
  return fingerprint.slice(0, 16);
}
