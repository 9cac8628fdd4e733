import { shortFingerprint } from '../../../pkg/pki/index.ts';
import type { Checks } from '../checks.ts';
import type { LaneContext } from '../model.ts';
import { planesOf } from '../rotate.ts';
import type { Sample, Sampled } from './etcd-samples.ts';

/** Checks that each control plane's etcd `ca.crt` held [old], [old, new], [new, old] and [new], in that order. */
export function checkTrustFiles(context: LaneContext, checks: Checks, { samples, watched }: Sampled): void {
  for (const { name } of planesOf(context)) {
    const own = samples.filter(({ machine }) => machine === name);
    const what = `ca.crt of ${name} holds the old CA, then old and new, then new and old, then only the new one`;
    const { ok, found } = judge(own, watched.trustFiles[name] ?? []);
    if (ok === undefined) checks.missed(what, found);
    else checks.that(what, ok, found);
  }
}

/** Judges one node's file. There is no verdict if a state was missed and nothing else is wrong. */
function judge(samples: readonly Sample[], polled: readonly (readonly string[])[]): { ok?: boolean; found: string } {
  const [start, end] = ['start', 'end'].map((point) => samples.find(({ at }) => at === point));
  if (!start || !end) return { found: `it could not be read at the ${start ? 'end' : 'start'}` };
  const [old = '', incoming = ''] = [start.trust[0], end.trust[0]];
  const wanted = [[old], [old, incoming], [incoming, old], [incoming]];
  const held = samples.filter(({ at }) => at !== 'Dropping').map(({ trust }) => trust);
  const histories = [held, [start.trust, ...polled, end.trust]];
  const places = histories.map((history) =>
    history.map((file) => wanted.findIndex((each) => each.join() === file.join())),
  );
  const disorder = places.findIndex((each) => each.some((place, index) => place < (each[index - 1] ?? 0)));
  if (disorder >= 0 || old === incoming || start.trust.length !== 1 || end.trust.length !== 1)
    return { ok: false, found: historyText(histories[disorder] ?? held) };
  const unseen = ['Accepting', 'Issuing'].filter((_stage, index) => !places.flat().includes(index + 1));
  const wrong = samples.findLast(({ at }) => unseen.includes(at));
  if (wrong) return { ok: false, found: `${historyText([wrong.trust])} while paused in ${wrong.at}` };
  if (unseen.length > 0) return { found: `it was not read in ${unseen.join(' and ')}` };
  return { ok: true, found: historyText(wanted) };
}

/** Checks that etcd works in Issuing, when the second of the CAs that it has loaded signs. */
export function checkSecondCa(context: LaneContext, checks: Checks, { samples }: Sampled): void {
  for (const { name, talos } of planesOf(context)) {
    const what = `etcd on ${name} is healthy in Issuing, with a certificate from the new CA`;
    const own = samples.filter(({ machine }) => machine === name);
    const held = own.findLast(({ at }) => at === 'Issuing');
    const end = own.find(({ at }) => at === 'end');
    if (!held || !end) checks.missed(what, 'it was not read in Issuing');
    else checks.that(what, held.worksWithFirst === true && held.trust[0] === end.trust[0], `Talos ${talos}`);
  }
}

/** Successive lists of CAs, without repeats. */
export function historyText(history: readonly (readonly string[])[]): string {
  return history
    .map((each) => each.map((fingerprint) => shortFingerprint(fingerprint)).join('+') || 'empty')
    .filter((text, index, all) => text !== all[index - 1])
    .join(' → ');
}
