import type { ApidRestart } from '../../../../api/v1alpha1/index.ts';
import { workerBatchSize } from '../../batch-size.ts';
import { type Context, elapsedSince, isKnown, type KnownMachine, timestamp } from '../../context.ts';
import { act, type Decision, updateStatus, waitFor } from '../../decision.ts';
import { someNames } from '../../names.ts';
import { hasRebooted } from '../../proof.ts';

/** How long to wait for apid to restart. apid drains its calls for 10 s, and Talos starts it again 5 s later. */
const RESTART_MS = 45_000;

const ATTEMPTS = 2;

const reason = 'RestartingApid';

/**
 * apid checks a client certificate only when the connection opens, so a connection from before the rotation keeps its
 * rights. This restarts apid on every node that has not rebooted since it dropped the old CA: control planes one at a
 * time, workers in batches. A failure does not stop the rotation, and the summary and the report name it.
 */
export function apidRestarted(context: Context): Decision | undefined {
  const entries = new Map((context.status.apidRestarts ?? []).map((entry) => [entry.machine, entry]));
  const nodes = context.observation.machines.filter(isKnown);
  const requested = nodes.flatMap((node) => {
    const entry = entries.get(node.name);
    return entry?.state === 'Requested' ? [{ node, entry }] : [];
  });
  const done = requested.filter(({ node, entry }) => hasRestarted(node, entry));
  const open = requested.filter((each) => !done.includes(each));
  const names = (list: typeof open): string[] => list.map(({ node }) => node.name);
  if (open.some(({ entry }) => elapsedSince(context, entry.requestedAt) < RESTART_MS))
    return waitFor({ reason, message: `${someNames(names(open))}: waiting for a new apid`, machines: names(open) });
  if (done.length > 0) return record(context, names(done), { state: 'Restarted' }, 'apid has restarted');
  const failed = open.filter(({ entry }) => entry.attempts >= ATTEMPTS);
  if (failed.length > 0) {
    const message = failed[0]?.entry.message ?? 'the same apid process is still running';
    return record(context, names(failed), { state: 'Failed', message }, `cannot restart apid: ${message}`);
  }
  const again = open.map(({ node }) => node);
  if (again.length > 0) return request(context, again);
  const left = nodes.filter((node) => !entries.has(node.name) && !hasRebooted(context, node));
  if (left.length === 0) return undefined;
  return request(context, left.slice(0, left[0]?.role === 'worker' ? workerBatchSize(context) : 1));
}

/** The nodes on which connections from before the rotation may still be open, as one sentence. */
export function apidFailures(restarts: readonly ApidRestart[] = []): string | undefined {
  const failed = restarts.filter(({ state }) => state === 'Failed');
  if (failed.length === 0) return undefined;
  const names = failed.map(({ machine, message }) => `${machine} (${message})`);
  return `apid could not be restarted, so connections opened under the old Talos CA may still work until a reboot: ${someNames(names, 20)}`;
}

function startOf({ talos: { value } }: KnownMachine): string | undefined {
  return value.apidStartedAt === undefined ? undefined : new Date(value.apidStartedAt).toISOString();
}

function hasRestarted(node: KnownMachine, entry: ApidRestart): boolean {
  return startOf(node) !== undefined && startOf(node) !== entry.startedAt;
}

function request(context: Context, nodes: readonly KnownMachine[]): Decision {
  const before = context.status.apidRestarts ?? [];
  const machines = nodes.map(({ name }) => name);
  const added = nodes.map((node): ApidRestart => {
    const startedAt = startOf(node);
    const attempts = (before.find(({ machine }) => machine === node.name)?.attempts ?? 0) + 1;
    const requestedAt = timestamp(context);
    return { machine: node.name, state: 'Requested', ...(startedAt && { startedAt }), requestedAt, attempts };
  });
  const message = `${machines.join(', ')}: restarting apid to end connections opened under the old CA`;
  const apidRestarts = [...before.filter(({ machine }) => !machines.includes(machine)), ...added];
  return act({ kind: 'restart-apid', machines }, reason, message, { mark: { apidRestarts } });
}

function record(context: Context, names: readonly string[], result: Partial<ApidRestart>, text: string): Decision {
  const apidRestarts = context.status.apidRestarts?.map((each) =>
    names.includes(each.machine) ? { ...each, ...result } : each,
  );
  const message = `${someNames(names)}: ${text}`;
  return updateStatus(reason, message, { apidRestarts });
}
