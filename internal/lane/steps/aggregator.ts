import type { Step } from '../model.ts';
import { checkEnd, rotate, rotateArgs } from '../rotate.ts';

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
    checks.that(
      'requestheader-client-ca-file held both CAs, and then one',
      requestHeader.some((each) => each.length === 2) && requestHeader.at(-1)?.length === 1,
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
      checks.that(
        `the API ${name} stays available while API servers restart`,
        ms <= UNAVAILABLE_AT_MOST_MS,
        ms === 0 ? 'always available' : `longest outage: ${(ms / 1000).toFixed(0)} s`,
      );
    }
    if (before.length === 0) checks.figure('extension APIs', 'none is installed');
    if (metricsBefore === undefined) {
      checks.figure('node metrics (kubectl top nodes)', 'metrics-server is not installed');
    } else {
      const { asked, failed } = watched.metrics;
      checks.figure('node metrics (kubectl top nodes)', `${failed} of ${asked} requests failed`);
      const now = await readings.nodeMetrics().catch(() => undefined);
      checks.that('node metrics are available afterwards', now === metricsBefore, `${now ?? 0} nodes`);
    }
    await checkEnd(context, checks, { ...rotated, watched });
  },
};
