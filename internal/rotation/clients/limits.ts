import { ClientApi } from '../../../api/v1alpha1/clients.ts';
import { type Activity, type Coverage, MAX_CALLERS } from './model.ts';

const LOG_NAMES: Readonly<Record<ClientApi, string>> = { kubernetes: 'Kubernetes audit log', talos: 'apid log' };

const LACKS: Readonly<Record<ClientApi, string>> = {
  kubernetes: 'does not identify certificates (Kubernetes before 1.32)',
  talos: 'has no roles or source addresses (Talos before 1.14)',
};

/** A caveat that applies to every list of clients. */
export const GENERAL_LIMIT =
  'A load balancer or NAT hides source addresses. Whoever holds a CA key can pose as Ichor or as a cluster component.';

/** The time that all of these logs cover; `undefined` if there is none. */
export function commonSpan(coverage: readonly Coverage[]): Coverage['span'] {
  const spans = coverage.flatMap(({ span }) => span ?? []);
  if (spans.length === 0 || spans.length < coverage.length) return undefined;
  const from = Math.max(...spans.map((span) => span.from));
  const to = Math.min(...spans.map((span) => span.to));
  return from <= to ? { from, to } : undefined;
}

type Logs = Pick<Activity, 'coverage' | 'overflow'>;

/** What the logs cover and what they may have missed, one sentence each. */
export function limitsOf(logs: Logs): string[] {
  return [
    ...byApi(logs, (api, coverage) => [...spanOf(api, coverage), ...gapsOfLog(api, coverage)]),
    ...generalGaps(logs),
    GENERAL_LIMIT,
  ];
}

/**
 * Whether, by these limits, apid's log is the only one that may start after `startedAt`. Unlike the audit log, it does
 * not survive a reboot. The status and a report keep the period of each log only in this text.
 */
export function lacksOnlyApidLog(limits: readonly string[], startedAt: string): boolean {
  const starts = limits.flatMap((limit) => {
    const [, from] = / covers (\S+Z) to \S+Z\.$/.exec(limit) ?? [];
    return from !== undefined && limit.startsWith(`The ${LOG_NAMES.kubernetes} `) ? Date.parse(from) : [];
  });
  return (
    limits.some((limit) => limit.includes(LOG_NAMES.talos)) && starts.every((from) => from <= Date.parse(startedAt))
  );
}

/** The limits that complete logs would not have. */
export function gapsOf(logs: Logs): string[] {
  return [...byApi(logs, gapsOfLog), ...generalGaps(logs)];
}

function byApi({ coverage }: Logs, describe: (api: ClientApi, coverage: readonly Coverage[]) => string[]): string[] {
  return ClientApi.options.flatMap((api) =>
    describe(
      api,
      coverage.filter((each) => each.api === api),
    ),
  );
}

function generalGaps({ coverage, overflow }: Logs): string[] {
  return [
    ...(coverage.length === 0 ? ['No log was read, so the clients are unknown.'] : []),
    ...(overflow
      ? [`The limit of ${MAX_CALLERS} callers was reached. ${overflow.requests} requests of others are not listed.`]
      : []),
  ];
}

/** Why a log could not be read in full, for the first API that has such a log. */
export function readProblem(coverage: readonly Coverage[]): string | undefined {
  const first = coverage.find(({ problem }) => problem !== undefined);
  if (first === undefined) return undefined;
  const failed = coverage.filter(({ api, problem }) => api === first.api && problem !== undefined);
  return `The ${LOG_NAMES[first.api]} of ${nodesOf(failed)} could not be read in full, so clients may be missing: ${first.problem}.`;
}

function spanOf(api: ClientApi, coverage: readonly Coverage[]): string[] {
  const read = coverage.filter(({ span }) => span !== undefined);
  const span = commonSpan(read);
  return span ? [`The ${LOG_NAMES[api]} of ${nodesOf(read)} covers ${timeOf(span.from)} to ${timeOf(span.to)}.`] : [];
}

function gapsOfLog(api: ClientApi, coverage: readonly Coverage[]): string[] {
  const log = `The ${LOG_NAMES[api]}`;
  const limits: string[] = [];
  const problem = readProblem(coverage);
  if (problem !== undefined) limits.push(problem);
  const filtered = coverage.filter(({ isFiltered }) => isFiltered);
  if (filtered.length > 0) limits.push(`A custom audit policy on ${nodesOf(filtered)} may leave clients out.`);
  const lacking = coverage.filter(({ lacksCredentials }) => lacksCredentials);
  if (lacking.length > 0) {
    limits.push(`${log} of ${nodesOf(lacking)} ${LACKS[api]}, so it cannot show that a client has switched.`);
  }
  const skipped = coverage.reduce((sum, { skippedLines }) => sum + skippedLines, 0);
  if (skipped > 0) limits.push(`${log} has malformed or oversized lines: ${skipped} skipped.`);
  return limits;
}

function nodesOf(coverage: readonly Coverage[]): string {
  return nodeList(coverage.map(({ node }) => node));
}

/** Lists a few node names and counts the rest. */
export function nodeList(names: readonly string[]): string {
  return names.length <= 4 ? names.join(', ') : `${names.slice(0, 3).join(', ')} and ${names.length - 3} more nodes`;
}

/** Formats a time as ISO 8601 in UTC, in whole seconds. */
export function timeOf(time: number): string {
  return `${new Date(time).toISOString().slice(0, 19)}Z`;
}
