import { afterEach, expect, it, vi } from 'vitest';
import { aNodeWithLogs, anAuditLine, T0 } from '../../../test/builders/logs.ts';
import { anOperation } from '../../../test/builders/rotation.ts';
import { surveyOf } from '../../engine/workloads/survey.ts';
import { previewClients } from './preview.ts';

const CURRENT = 'kube-apiserver.log';
const RECENT = 'kube-apiserver-2026-03-01T02-00-00.000.log';
const OLD = 'kube-apiserver-2026-03-01T01-00-00.000.log';
const HOUR_MS = 3_600_000;

afterEach(() => vi.restoreAllMocks());

/** Every time-out of up to `elapsedMs` has passed before the first line is read. */
async function preview(elapsedMs: number, talos = { known: true }) {
  vi.spyOn(AbortSignal, 'timeout').mockImplementation((ms) =>
    ms <= elapsedMs ? AbortSignal.abort() : new AbortController().signal,
  );
  const node = aNodeWithLogs();
  node.audit.set(CURRENT, anAuditLine({ agent: 'helm' }));
  node.audit.set(RECENT, anAuditLine({ agent: 'flux', time: T0 - 2 * HOUR_MS }));
  node.audit.set(OLD, anAuditLine({ agent: 'cron', time: T0 - 3 * HOUR_MS }));
  node.source.logs.files = async () => [
    { name: RECENT, modifiedAt: T0 },
    { name: OLD, modifiedAt: T0 - 2 * HOUR_MS },
  ];
  const machines = [{ name: 'cp1', address: '192.0.2.2', role: 'controlplane', talos }];
  const view = { session: { talos: (_node, work) => work(node.source) }, machines: async () => machines };
  const operation = anOperation({ restartWorkloads: 'Needed' });
  const list = await previewClients(
    { view, clock: { now: () => T0 } },
    { machines, operation },
    { targets: ['kubernetes'], isThorough: false },
  );
  const survey = surveyOf(view.session);
  await survey.read({ request: async () => ({ items: [] }) }, { operation, now: T0, planes: machines }, [
    { traits: [] },
  ]);
  const agents = list.clients.map(({ agent }) => agent).sort();
  return { agents, complete: list.complete, asked: node.asked, unread: survey.unreadLogs };
}

it('reads each log once, for both the clients and the workloads', async () => {
  expect(await preview(0)).toEqual({
    agents: ['cron', 'flux', 'helm'],
    complete: true,
    asked: [CURRENT, RECENT, OLD],
    unread: [],
  });
});

it('gives up the older files on a slow link, but not the last hour', async () => {
  expect(await preview(30_000)).toEqual({
    agents: ['flux', 'helm'],
    complete: false,
    asked: [CURRENT, RECENT],
    unread: [],
  });
});

it('does not wait again for a node that is off', async () => {
  expect(await preview(0, { known: false, message: 'no route' })).toEqual({
    agents: [],
    complete: false,
    asked: [],
    unread: ['cp1'],
  });
});

it('leaves out the clients that an earlier rotation has cut off', async () => {
  const node = aNodeWithLogs();
  const line = (agent, minutesAgo) => anAuditLine({ agent, id: `X509SHA256=${agent}`, time: T0 - minutesAgo * 60_000 });
  node.audit.set(CURRENT, line('gone', 50) + line('survivor', 50) + line('later', 5) + line('survivor', 4));
  const machines = [{ name: 'cp1', address: '192.0.2.2', role: 'controlplane', talos: { known: true } }];
  const view = { session: { talos: (_node, work) => work(node.source) }, machines: async () => machines };
  const at = (minutesAgo) => new Date(T0 - minutesAgo * 60_000).toISOString();
  const done = anOperation({ stage: 'Done' });
  const earlier = {
    ...done,
    metadata: { ...done.metadata, creationTimestamp: at(40) },
    status: { ...done.status, phase: 'Completed', completedAt: at(20) },
  };

  const { clients } = await previewClients(
    { view, clock: { now: () => T0 } },
    { machines, operation: anOperation() },
    { targets: ['kubernetes'], isThorough: false, earlier: [earlier] },
  );

  expect(clients.map(({ agent }) => agent).sort()).toEqual(['later', 'survivor']);
});
