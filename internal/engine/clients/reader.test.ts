import { gzipSync } from 'node:zlib';
import { describe, expect, it } from 'vitest';
import { aNodeWithLogs, anApidLine, anAuditLine, T0 } from '../../../test/builders/logs.ts';
import { gapsOf, limitsOf } from '../../rotation/clients/limits.ts';
import { MAX_CALLERS } from '../../rotation/clients/model.ts';
import { Ledger } from './ledger.ts';
import { createActivityReader } from './reader.ts';

const CURRENT = 'kube-apiserver.log';
const rotated = (hour: number) => `kube-apiserver-2026-03-01T0${hour}-00-00.000.log`;
const NOW = T0 + 60_000;

function setUp(api: 'kubernetes' | 'talos', since = 0) {
  const node = aNodeWithLogs();
  const reader = createActivityReader({
    ...{ apis: [api], since, clock: { now: () => NOW } },
    session: { talos: (_, work) => work(node.source as never) },
  });
  const read = (signal = new AbortController().signal, reuseMs = 0) =>
    reader.read([{ name: 'cp1', address: '192.0.2.2', role: 'controlplane' }], signal, reuseMs);
  return { node, read };
}

describe('the audit log reader', () => {
  it('reuses a recent read on request, but not one that failed', async () => {
    const { node, read } = setUp('kubernetes');
    expect((await read(undefined, 1_000)).coverage[0].problem).toContain('no such file');
    node.audit.set(CURRENT, anAuditLine());

    const first = await read(undefined, 1_000);

    expect(await read(undefined, 1_000)).toEqual(first);
    expect(node.asked).toEqual([CURRENT, CURRENT]);
  });

  it('includes rotated files, counts each request once, and leaves out cluster components', async () => {
    const { node, read } = setUp('kubernetes');
    const received = anAuditLine({ stage: 'RequestReceived' });
    node.audit.set(
      CURRENT,
      `${received}${anAuditLine()}not json\n\n${anAuditLine({ user: 'system:node:w1', agent: 'kubelet/v1.37.2' })}`,
    );
    node.audit.set(rotated(2), anAuditLine({ time: T0 - 1_000 }));
    node.audit.set(`${rotated(1)}.gz`, gzipSync(anAuditLine({ time: T0 - 2_000 })));
    node.audit.set('notes.txt', 'x\n');

    const { uses, coverage } = await read();

    expect(uses).toMatchObject([{ user: 'admin', requests: 3, firstSeen: T0 - 2_000, lastSeen: T0 }]);
    expect(coverage).toMatchObject([{ span: { from: T0 - 2_000, to: NOW }, skippedLines: 1, problem: undefined }]);
  });

  it.each([
    ['cp1', '192.0.2.2', 'kubelet/v1', false],
    ['cp1', '::ffff:192.0.2.2', 'kubelet/v1', false],
    ['cp1', '::1', 'kubelet/v1', false],
    ['cp1', '198.51.100.7', 'kubelet/v1', true],
    ['cp1', '198.51.100.7', 'ichor', true],
    ['removed', '198.51.100.7', 'kubelet/v1', false],
    ['removed', '198.51.100.7', 'kubectl/v1', true],
  ])(
    "lists a client with a node's identity only if it seems not to be that node (node %s, address %s, agent %s: %s)",
    async (name, address, agent, isListed) => {
      const { node, read } = setUp('kubernetes');
      node.audit.set(CURRENT, anAuditLine({ user: `system:node:${name}`, addresses: [address], agent }));

      expect((await read()).uses).toMatchObject(isListed ? [{ address, isOwn: false }] : []);
    },
  );

  it('counts each request once if one read ends in the middle of a line and the log is rotated before the next read', async () => {
    const { node, read } = setUp('kubernetes');
    const [first = '', second = '', third = ''] = [1, 2, 3].map((step) => anAuditLine({ time: T0 + step }));
    node.audit.set(CURRENT, first + second.slice(0, 50));
    await read();
    node.audit.set(rotated(1), first + second).set(CURRENT, third);
    await read();
    node.asked.length = 0;

    expect(await read()).toMatchObject({ uses: [{ requests: 3 }], coverage: [{ skippedLines: 0 }] });
    expect(node.asked).toEqual([CURRENT]);
  });

  it('does not fetch rotated log files that were last written before the requested start time', async () => {
    const { node, read } = setUp('kubernetes', T0 - 5_000);
    node.audit.set(CURRENT, anAuditLine({ time: T0 - 6_000, user: 'early' }) + anAuditLine());
    node.audit.set(rotated(1), anAuditLine());
    node.modified.set(rotated(1), T0 - 7_000);

    expect(await read()).toMatchObject({ uses: [{ user: 'admin' }], coverage: [{ span: { from: T0 - 5_000 } }] });
    expect(node.asked).toEqual([CURRENT]);
  });

  it('lists a pod-bound token as a standalone token if no kubelet requested it', async () => {
    const { node, read } = setUp('kubernetes');
    const lines = [
      anAuditLine({ user: 'system:node:w1', agent: 'kubelet/v1.37.2', issues: 'JTI=1' }),
      anAuditLine({ issues: 'JTI=2' }),
      ...['JTI=1', 'JTI=2'].map((id) => anAuditLine({ user: 'system:serviceaccount:app:a', id, pod: 'p' })),
    ];
    node.audit.set(CURRENT, lines.join(''));

    const { uses } = await read();

    expect(uses.map(({ credential, credentialId }) => `${credential} ${credentialId}`).sort()).toEqual([
      'certificate X509SHA256=aa',
      'pod-token ',
      'token JTI=2',
    ]);
  });

  it.each([
    ['missing', undefined, 'no such file or directory'],
    ['in the legacy format', 'AUDIT: id="1"\n', 'no audit events in JSON format'],
    ['no longer written', anAuditLine({ time: T0 - 3_600_000 }), 'no events after 2026-03-01T11:00'],
  ])('reports a read problem and no covered time span if the log is %s', async (_, content, problem) => {
    const { node, read } = setUp('kubernetes');
    if (content !== undefined) node.audit.set(CURRENT, content);

    const activity = await read();

    expect(activity.coverage[0]?.span).toBeUndefined();
    expect(limitsOf(activity)[0]).toMatch(new RegExp(`of cp1 could not be read in full.*${problem}`));
  });

  it('warns that its results are incomplete with a custom audit policy, Kubernetes before 1.32 or an interrupted read', async () => {
    const { node, read } = setUp('kubernetes');
    node.policy = 'rules: [{level: None}]';
    node.audit.set(CURRENT, anAuditLine({ id: '' }));

    expect(gapsOf(await read()).join()).toMatch(/^A custom audit policy on cp1.*Kubernetes before 1\.32/);
    expect((await read(AbortSignal.abort())).coverage[0]?.problem).toBe('reading was stopped before the end');
    const late = AbortSignal.abort(new DOMException('', 'TimeoutError'));
    expect((await read(late)).coverage[0]?.problem).toBe('it was too slow to read');
  });
});

describe('the apid log reader', () => {
  const calls = (from: number, count: number) =>
    Array.from({ length: count }, (_, index) => anApidLine({ time: T0 + from + index })).join('');

  it('fetches only the last 500 lines after its first read, and the whole log if more lines than that are new', async () => {
    const { node, read } = setUp('talos');
    for (const count of [10, 20, 900]) {
      node.apid = `half a line)\n${calls(0, count)}`;
      expect(await read()).toMatchObject({
        uses: [{ requests: count }],
        coverage: [{ span: { from: T0 }, skippedLines: 0 }],
      });
    }
    expect(node.asked).toEqual(['apid all', 'apid 500', 'apid 500', 'apid all']);
  });

  it('keeps the clients that it saw before a gap in the log, but reports coverage only since the gap', async () => {
    const { node, read } = setUp('talos');
    node.apid = calls(0, 5);
    await read();
    node.apid = calls(100, 5);

    expect(await read()).toMatchObject({ uses: [{ requests: 10 }], coverage: [{ span: { from: T0 + 100 } }] });
  });
});

it('the list of callers found in the logs is capped, and reports how many requests it left out', () => {
  const ledger = new Ledger({ since: 0 });
  const caller = { api: 'kubernetes', credential: 'token', agent: '', address: '', isOwn: false } as const;
  for (let index = 0; index < MAX_CALLERS + 7; index += 1)
    ledger.add({ ...caller, user: `u${index}`, credentialId: '', time: index, isCounted: true });

  const { uses, overflow } = ledger.snapshot();

  expect(uses).toHaveLength(MAX_CALLERS);
  expect(overflow).toEqual({ requests: 7, lastSeen: MAX_CALLERS + 6 });
  expect(limitsOf({ coverage: [], overflow }).join()).toContain('7 requests of others are not listed');
});
