import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { anApidLine, anAuditLine, inChunks, T0 } from '../../../test/builders/logs.ts';
import { parseApidLine } from './apid-line.ts';
import { parseAuditEvent } from './audit-event.ts';
import { forEachLine, MAX_LINE_BYTES } from './lines.ts';

async function linesOf(text: string, bytes: number) {
  const lines: [string | undefined, number][] = [];
  await forEachLine(inChunks(text, bytes), (line, end) => lines.push([line?.toString(), end]));
  return lines;
}

describe('splitting a log stream into lines', () => {
  it('yields the same lines however the stream is chunked, and holds back an unfinished last line', async () => {
    const line = fc.string({ unit: 'grapheme' }).map((text) => text.replaceAll('\n', ''));
    const property = fc.property(fc.array(line), fc.integer({ min: 1, max: 20 }), async (lines, bytes) => {
      const found = await linesOf(`${lines.map((each) => `${each}\n`).join('')}rest`, bytes);
      expect(found.map(([text]) => text)).toEqual(lines);
    });
    await fc.assert(property, { seed: 1 });
  });

  it('skips an oversized line', async () => {
    const found = await linesOf(`a\n${'x'.repeat(MAX_LINE_BYTES + 1)}\nb\n`, 65_536);
    expect(found).toEqual([
      ['a', 2],
      [undefined, MAX_LINE_BYTES + 4],
      ['b', MAX_LINE_BYTES + 6],
    ]);
  });
});

describe('parsing a Kubernetes audit log event', () => {
  it('takes the client address from the connection, not from a forwarding header', () => {
    expect(parseAuditEvent(anAuditLine({ addresses: ['10.0.0.1', '192.0.2.9'] }))).toMatchObject({
      ...{ user: 'admin', credential: 'certificate', credentialId: 'X509SHA256=aa' },
      ...{ address: '192.0.2.9', time: T0, isOwn: false, isCounted: true },
    });
  });

  it('names the resource of a request, or else its path without the query', () => {
    const event = JSON.parse(anAuditLine({ uri: '/version?timeout=32s' }));

    expect(parseAuditEvent(anAuditLine()).resource).toBe('pods');
    expect(parseAuditEvent(JSON.stringify({ ...event, objectRef: undefined })).resource).toBe('/version');
  });

  const account = (namespace: string) => `system:serviceaccount:${namespace}:a`;
  it.each([
    [{ user: 'system:node:w1' }, 'certificate', true],
    [{ user: 'talos:admin' }, 'certificate', true],
    [{ agent: 'Talos/v1.14.1 (Compatible; Go-http-client/1.1)' }, 'certificate', true],
    [{ agent: 'ichor' }, 'certificate', true],
    [{ agent: 'kubelet/v1.36.3' }, 'certificate', false],
    [{ user: account('ci'), id: 'JTI=1' }, 'token', false],
    [{ user: account('ci'), id: 'JTI=1', pod: 'p' }, 'pod-token', false],
    [{ user: account('kube-system'), id: 'JTI=1' }, 'token', false],
    [{ user: account('kube-system'), id: 'JTI=1', pod: 'p' }, 'pod-token', true],
    [{ user: account('kube-system'), id: 'JTI=1', agent: 'kube-controller-manager/v1.36.3' }, 'token', true],
    [{ user: 'system:bootstrap:abcdef', id: '' }, 'bootstrap-token', false],
    [{ user: 'system:bootstrap:abcdef', id: '', agent: 'kubelet/v1.36.3' }, 'bootstrap-token', true],
    [{ user: 'oidc:ana', id: 'JTI=1' }, 'external', false],
    [{ id: '' }, 'unknown', false],
    [{ user: '' }, 'rejected', false],
    [{ user: '', uri: '/readyz' }, 'rejected', true],
  ])(
    'determines the credential type of a request, and whether Ichor or a cluster component sent the request (%j)',
    (line, credential, isOwn) => {
      expect(parseAuditEvent(anAuditLine(line))).toMatchObject({ credential, isOwn });
    },
  );

  it('removes control characters and limits the length of every text field', () => {
    const event = parseAuditEvent(anAuditLine({ user: 'a\u001b[2Jb\n\u202e\u2028', agent: 'x'.repeat(9_000) }));
    expect(event?.user).toBe('a[2Jb');
    expect(event?.agent).toHaveLength(200);
  });

  it('reads a line with a byte order mark or a carriage return', () => {
    expect(parseAuditEvent(`\ufeff${anAuditLine().trim()}\r`)?.user).toBe('admin');
  });

  it('never throws for fields of the wrong type', async () => {
    const event = JSON.parse(anAuditLine());
    const property = fc.property(fc.constantFrom(...Object.keys(event)), fc.jsonValue(), (field, value) => {
      expect(parseAuditEvent(JSON.stringify({ ...event, [field]: value }))?.user ?? '').toMatch(/^\P{C}*$/u);
    });
    await fc.assert(property, { seed: 1 });
    for (const line of ['null', '{}', '{"kind":}', '2026-03-01 AUDIT: id="1"'])
      expect(parseAuditEvent(line)).toBeUndefined();
  });
});

describe('parsing a line of the Talos apid log', () => {
  it('reads the Talos roles and Ichor\'s "ichor:ca:" credential ID from the organizations of the client certificate', () => {
    const line = anApidLine({ organizations: 'os:reader ichor:ca:ab12 os:etcd:backup', peer: '[2001:db8::1]:4000' });
    expect(parseApidLine(line)?.request).toMatchObject({
      ...{ user: 'os:etcd:backup+os:reader', credentialId: 'ichor:ca:ab12', address: '2001:db8::1' },
      ...{ agent: 'grpc-go/1.80.0', time: T0, isOwn: false },
    });
  });

  it('parses the log format of Talos before 1.14', () => {
    expect(parseApidLine(anApidLine({ organizations: null }))?.request).toMatchObject({
      user: '(unknown)',
      address: '',
    });
  });

  it.each([
    [{ agent: 'ichor grpc-node-js/1.14.7' }, true],
    [{ organizations: 'os:impersonator', forwarded: true }, true],
    [{ organizations: null, forwarded: true }, true],
    [{ forwarded: true }, false],
    [{ peer: '127.0.0.1:4000', authority: '127.0.0.1:50000' }, true],
    [{ authority: '127.0.0.1:50000' }, false],
  ])('distinguishes calls by Ichor or a node from calls by outside clients (%j)', (call, isOwn) => {
    expect(parseApidLine(anApidLine(call))?.request?.isOwn).toBe(isOwn);
  });

  it('accepts a log message that is not an API call, but rejects a truncated line', () => {
    expect(parseApidLine('2026/03/01 12:00:00.000000 main.go:90: started')).toEqual({ time: T0 });
    expect(parseApidLine(anApidLine().slice(0, 100))).toBeUndefined();
    expect(parseApidLine(anApidLine().slice(5))).toBeUndefined();
  });
});
