import type { LaneContext, Step } from '../model.ts';
import { checkEnd, planesOf, rotate, rotateArgs, wasApplied } from '../rotate.ts';

/** How long an extension API may be unavailable while the API servers restart in turn, in ms. */
const UNAVAILABLE_AT_MOST_MS = 60_000;

/**
 * Rotates only the aggregator CA. Extension APIs must stay available, and the old CA must leave their trust ConfigMap.
 */
export const aggregator: Step = {
  id: 'aggregator',
  title: 'Rotate only the aggregator CA',
  stands: ['first list, 4', 'second list, 3'],
  disturbs: 'restarts every kube-apiserver three times, one at a time',
  async run(context, checks) {
    const { readings } = context;
    const before = await readings.extensionApis();
    const metricsBefore = await readings.nodeMetrics();
    const { watched, ...rotated } = await rotate(context, rotateArgs(['kubernetes-aggregator']));
    const { requestHeader } = watched;
    const planes = planesOf(context);
    const sawBoth = requestHeader.some((each) => each.length === 2);
    const isMissed = !sawBoth && planes.every(({ name }) => wasApplied(rotated, 'Accepting', name));
    if (isMissed)
      checks.figure('both CAs in requestheader-client-ca-file', 'not observed; the audit log shows the configs');
    checks.that(
      'requestheader-client-ca-file held both CAs, and then one',
      (sawBoth || isMissed) && requestHeader.at(-1)?.length === 1,
      requestHeader.map((each) => `${each.length}`).join(' → '),
    );
    const last = await readings.requestHeaderCas();
    checks.that(
      'it holds only the new CA when the rotation completes',
      last.length === 1 && last[0] !== requestHeader[0]?.[0],
      last.map((each) => each.slice(0, 16)).join(', '),
    );
    for (const { name } of before.filter((each) => each.available)) {
      const ms = watched.longestUnavailableMs[name] ?? 0;
      const found = ms === 0 ? 'always available' : `longest outage: ${(ms / 1000).toFixed(0)} s`;
      // Behind a single API server, the outage includes its restart, which is as slow as the node.
      if (planes.length < 2) checks.figure(`the API ${name}`, found);
      else
        checks.that(`the API ${name} stays available while API servers restart`, ms <= UNAVAILABLE_AT_MOST_MS, found);
      const isBack = await soon(context, async () =>
        (await readings.extensionApis()).some((each) => each.name === name && each.available),
      );
      checks.that(`the API ${name} is available afterwards`, isBack, isBack ? 'yes' : 'no');
    }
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
    await checkEnd(context, checks, { ...rotated, watched });
  },
};

/** How long an extension API may take to recover after the rotation, in ms. */
const BACK_WITHIN_MS = 5 * 60_000;

/** Whether a reading becomes true before the deadline. One that fails is repeated. */
async function soon({ clock, interrupted }: LaneContext, read: () => Promise<boolean>): Promise<boolean> {
  const deadline = clock.monotonic() + BACK_WITHIN_MS;
  for (;;) {
    interrupted?.throwIfAborted();
    if (await read().catch(() => false)) return true;
    if (clock.monotonic() >= deadline) return false;
    await clock.sleep(2_000);
  }
}
