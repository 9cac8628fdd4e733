import type { Checks } from '../checks.ts';
import type { Hold } from '../hold.ts';
import type { LaneContext, Step } from '../model.ts';
import { readUntil } from '../patience.ts';
import { checkEnd, planesOf, type Rotated, rotate, rotateArgs } from '../rotate.ts';
import type { Watched } from '../tally.ts';
import { historyText } from './trust-files.ts';

/** How long an extension API may be unavailable while the API servers restart in turn, in ms. */
const UNAVAILABLE_AT_MOST_MS = 60_000;

/**
 * Rotates only the aggregator CA. Extension APIs must stay available, and the old CA must leave their trust ConfigMap.
 */
export const aggregator: Step = {
  id: 'aggregator',
  title: 'Rotate only the aggregator CA',
  disturbs: 'restarts every kube-apiserver three times, one at a time',
  async run(context, checks) {
    const { readings } = context;
    const before = await readings.extensionApis();
    const metricsBefore = await readings.nodeMetrics();
    const rotated = await rotateAndCheckCas(context, checks);
    const { watched } = rotated;
    for (const { name } of before.filter((each) => each.available))
      await checkExtension(context, checks, watched, name);
    if (before.length === 0) checks.figure('extension APIs', 'none is installed');
    if (metricsBefore === undefined) {
      checks.figure('node metrics (kubectl top nodes)', 'metrics-server is not installed');
    } else {
      const { asked, failed } = watched.metrics;
      checks.figure('node metrics (kubectl top nodes)', `${failed} of ${asked} requests failed`);
      const isBack = await soon(context, async () => ((await readings.nodeMetrics()) ?? 0) >= metricsBefore);
      checks.that(
        'node metrics are available afterwards',
        isBack,
        `${isBack ? '' : 'fewer than '}${metricsBefore} nodes`,
      );
    }
    await checkEnd(context, checks, rotated);
  },
};

/** Runs the rotation, and reads the published CAs before it, while it is paused in Issuing, and after it. */
async function rotateAndCheckCas(context: LaneContext, checks: Checks): Promise<Rotated> {
  const { readings } = context;
  const old = await readings.requestHeaderCas();
  const isNew = (ca: string): boolean => !old.includes(ca);
  const held: (readonly string[])[] = [];
  let isDue = true;
  const hold: Hold = {
    at: ({ stage }) => isDue && stage === 'Issuing',
    async work(_line, later) {
      isDue = false;
      const last = await readUntil(
        context,
        async () => ({
          cas: await readings.requestHeaderCas(),
          isLate: (await later()).some(({ stage }) => stage !== 'Issuing'),
        }),
        ({ cas, isLate }) => isLate || cas.some(isNew),
      );
      if (last && !last.isLate) held.push(last.cas);
    },
  };
  const rotated = await rotate(context, rotateArgs(['kubernetes-aggregator'], 'never'), [hold]);
  const last = await checkOnlyNewCa(context, checks, old);
  const what = 'requestheader-client-ca-file held the old and the new CA together';
  const both = [...held, ...rotated.watched.requestHeader].find(
    (cas) => cas.some((ca) => !isNew(ca)) && cas.some((ca) => isNew(ca) && (last ?? cas).includes(ca)),
  );
  if (both) checks.that(what, true, historyText([both]));
  else if (held.length > 0) checks.that(what, false, `${historyText(held)} while paused in Issuing`);
  else checks.missed(what, 'it was not read between Accepting and Dropping');
  return rotated;
}

/** Checks that one CA is published for extension API servers, and that it is none of the `old` ones. Returns the list. */
export async function checkOnlyNewCa(
  context: LaneContext,
  checks: Checks,
  old: readonly string[],
): Promise<readonly string[] | undefined> {
  const what = 'requestheader-client-ca-file holds only the new CA when the rotation completes';
  const last = await readUntil(context, () => context.readings.requestHeaderCas());
  if (last === undefined) checks.missed(what, 'it could not be read');
  else checks.that(what, last.length === 1 && !last.some((ca) => old.includes(ca)), historyText([last]));
  return last;
}

async function checkExtension(context: LaneContext, checks: Checks, watched: Watched, name: string): Promise<void> {
  const what = `the API ${name} stays available while API servers restart`;
  const ms = watched.longestUnavailableMs[name];
  const found = ms === undefined ? 'no outage seen' : `longest outage: ${(ms / 1000).toFixed(0)} s`;
  // Behind a single API server, the outage includes its restart, which is as slow as the node.
  if (planesOf(context).length < 2) checks.figure(`the API ${name}`, found);
  else if (watched.answered.extensions === 0) checks.missed(what, 'the APIs could not be listed');
  else checks.that(what, (ms ?? 0) <= UNAVAILABLE_AT_MOST_MS, found);
  const isBack = await soon(context, async () =>
    (await context.readings.extensionApis()).some((each) => each.name === name && each.available),
  );
  checks.that(`the API ${name} is available afterwards`, isBack, isBack ? 'yes' : 'no');
}

/** Whether a reading becomes true before the deadline. */
async function soon(context: LaneContext, read: () => Promise<boolean>): Promise<boolean> {
  return (await readUntil(context, read, Boolean)) === true;
}
