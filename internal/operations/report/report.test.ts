import { X509Certificate } from 'node:crypto';
import { chmod, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { decodeProtectedHeader, FlattenedSign } from 'jose';
import { afterAll, describe, expect, it } from 'vitest';
import {
  type CertificateAndKey,
  certificateFromDer,
  issueLeaf,
  keyObjectOf,
  talosAdminProfile,
  verifyChain,
} from '../../../pkg/pki/index.ts';
import { aNewCa } from '../../../test/builders/bundle.ts';
import { aClusterFolder, runInProcess } from '../../../test/builders/cli.ts';
import { createManualClock } from '../../../test/builders/manual-clock.ts';
import { anObservation, anOperation } from '../../../test/builders/rotation.ts';
import { evidenceOf } from '../../engine/report/evidence.ts';
import { limitsOf } from '../../rotation/clients/limits.ts';
import { ERASED_BY_REBOOTS } from '../../rotation/clients/report.ts';
import { writeEvidence } from '../../store/evidence.ts';
import { openEmbeddedStore } from '../../store/index.ts';
import { createReport } from './report.ts';
import { verifyReport } from './signature.ts';

const now = Date.UTC(2026, 11, 1);
const folder = aClusterFolder();
afterAll(() => folder[Symbol.dispose]());
const clock = createManualClock(now);
const store = await openEmbeddedStore({ directory: folder.path, clock });
const { bundle } = await store.readState();
const trusted = [bundle.talos.certificate.fingerprint];
const reportOn = (name: string) => createReport({ store, clock }, { name, cluster: 'prod', ichorVersion: '1.2.3' });

const evidence = {
  ...evidenceOf(anObservation({ stage: 'Finalizing' })),
  operation: 'done',
  requestedBy: '<b>ops</b> <!-- JWS a..b -->',
  probes: [
    { what: 'apid of cp1', outcome: 'refused', message: 'unknown CA' },
    { what: 'kubelet of w1', outcome: 'unreachable', message: 'timed out' },
    { what: 'apid of w1', outcome: 'indirect', message: 'read its trust list' },
  ],
};
await writeEvidence(store, evidence);
const files = await reportOn('done');

describe('the content of an operation report', () => {
  it('lists an old credential as rejected only if a server refused it in a direct test, and otherwise as not verified', () => {
    const { report } = JSON.parse(files.json);

    expect(report.rejected).toEqual([{ what: 'apid of cp1', response: 'unknown CA' }]);
    expect(report.notVerified).toEqual(
      expect.arrayContaining([
        'Not tested: kubelet of w1: timed out',
        'Checked only indirectly: apid of w1: read its trust list',
        'Not rotated by this operation: etcd, kubernetes-aggregator, etcd-encryption, service-account, talos-token, bootstrap-token, cluster-identity.',
      ]),
    );
  });

  it('takes the place of a test from its field, and from its text only for an earlier release', async () => {
    const refused = { target: 'talos', outcome: 'refused', message: 'unknown CA' };
    const probes = [
      { ...refused, what: 'a look in vain at apid', where: 'apid of cp1', label: 'apid' },
      { ...refused, what: 'old client certificate at apid of w1 (10.0.0.2:50000)' },
    ];
    await writeEvidence(store, { ...evidence, operation: 'places', probes });

    const { report } = JSON.parse((await reportOn('places')).json);

    expect(report.secrets[0].where).toBe('apid of cp1, apid of w1 (10.0.0.2:50000)');
    expect(report.rejected[0]).toEqual({ what: probes[0].what, response: 'unknown CA' });
  });

  it('says how many lines of the audit trail were unreadable', async () => {
    await writeFile(join(folder.path, 'audit.jsonl'), '<<<<<<< HEAD\n{"time":');

    expect((await reportOn('done')).html).toContain('Unreadable lines in audit.jsonl: 2.');
    expect(files.html).not.toContain('Unreadable lines');
  });

  it('opens with the cluster and the result, and separates gaps from standing limits', async () => {
    await writeFile(join(folder.path, 'audit.jsonl'), '');
    const observation = anObservation({ stage: 'Finalizing' });
    const cluster = { clusterName: 'east', endpoint: 'https://me:hunter2@east.example:6443' };
    const machines = observation.machines.map((each) => ({ ...each, talos: { known: true, value: { cluster } } }));
    const coverage = [{ api: 'kubernetes', node: 'cp1', span: { from: 0, to: now }, isFiltered: true }];
    await writeEvidence(store, {
      ...evidenceOf({ ...observation, machines, refusals: evidence.probes }),
      operation: 'named',
      oldCredentialUse: { total: 0, clients: [], limits: limitsOf({ coverage }) },
    });

    const { json, html } = await reportOn('named');

    const [opening, proof, gaps, ...rest] = html.split('<h2>');
    expect(JSON.parse(json).report).toMatchObject({
      cluster: 'prod',
      clusterName: 'east',
      endpoint: 'https://east.example:6443',
    });
    expect(opening).toMatch(/<dd>east<.*east.example:6443.*CAs were replaced, but/s);
    expect(proof).toMatch(/^Old secrets/);
    expect(gaps.match(/(?<=<li>)[^<]*/g)).toEqual([
      'Not tested: kubelet of w1: timed out',
      'Checked only indirectly: apid of w1: read its trust list',
      'Use of old credentials: A custom audit policy on cp1 may leave clients out.',
    ]);
    expect(rest.at(-1)).toMatch(/^Standing limits.* covers .*load balancer.*Not rotated.*Copies of the old keys/s);
  });

  it('gives each service one line, with its nodes', async () => {
    const places = ['apid of cp1 ([fd00::1]:50000)', 'trustd of cp1 (10.0.0.1:50001)', 'apid of w1'];
    const probes = places.map((where) => ({ target: 'talos', what: '', where, outcome: 'refused', message: '' }));
    await writeEvidence(store, { ...evidence, operation: 'lines', probes });

    expect((await reportOn('lines')).html).toContain('"Where">apid: cp1, w1\ntrustd: cp1<');
  });

  it.each([
    ['its own reboots', 'success', {}],
    ['no reboot', 'warning', { rebootedAt: '' }],
    ['a leak', 'warning', { leftToUser: [] }],
    ['an unreadable log', 'warning', { problem: 'permission denied' }],
  ])(
    'with a gap in the logs and %s is a %s',
    async (_, tone, { rebootedAt = '2026-12-01T00:00:00Z', problem, leftToUser }) => {
      const observation = anObservation({ stage: 'Finalizing' });
      const { operation } = observation;
      const status = {
        ...operation.status,
        caRotation: { ...operation.status.caRotation, etcdRebootEndedAt: rebootedAt },
      };
      const limits = limitsOf({ coverage: [{ api: 'talos', node: 'cp1', span: { from: now, to: now }, problem }] });
      const clients = { list: [], limits, covered: { from: new Date(now).toISOString() } };
      const refusals = ['talos', 'kubernetes'].map((target) => ({ ...evidence.probes[0], target }));
      const found = evidenceOf({ ...observation, operation: { ...operation, status }, clients, refusals });
      await writeEvidence(store, { ...found, operation: 'gap', leftToUser });

      const { html, json } = await reportOn('gap');

      expect(html).toContain(`id="result" class="${tone}"`);
      expect(/Standing limits.*logs do not cover/s.test(html)).toBe(rebootedAt !== '' && !leftToUser);
      expect(JSON.parse(json).report.notVerified).toContainEqual(expect.stringContaining('logs do not cover'));
    },
  );

  it.each([
    ['success', -1_000],
    ['warning', 1_000],
  ])('with reboots is a %s if the audit log starts %d ms after the rotation', async (tone, afterMs) => {
    const { operation, ...observation } = anObservation({ stage: 'Finalizing' });
    const caRotation = { ...operation.status.caRotation, etcdRebootEndedAt: '2026-12-01T00:00:00Z' };
    const from = Date.parse(operation.metadata.creationTimestamp) + afterMs;
    const coverage = [
      { api: 'talos', node: 'cp1', span: { from: now, to: now } },
      { api: 'kubernetes', node: 'cp1', span: { from, to: now } },
    ];
    const found = evidenceOf({
      ...observation,
      operation: { ...operation, status: { ...operation.status, caRotation } },
      clients: { list: [], limits: limitsOf({ coverage }), covered: { from: new Date(now).toISOString() } },
      refusals: ['talos', 'kubernetes'].map((target) => ({ ...evidence.probes[0], target })),
    });
    const [gap, ...limits] = found.oldCredentialUse.limits;
    const blamed = [`${gap.replace(` ${ERASED_BY_REBOOTS}`, '')} ${ERASED_BY_REBOOTS}`, ...limits];

    expect(gap.endsWith(ERASED_BY_REBOOTS)).toBe(tone === 'success');
    // An earlier release has stored the blame in either case.
    for (const stored of [found.oldCredentialUse.limits, blamed]) {
      const oldCredentialUse = { ...found.oldCredentialUse, limits: stored };
      await writeEvidence(store, { ...found, operation: 'audit', oldCredentialUse });
      expect((await reportOn('audit')).html).toContain(`id="result" class="${tone}"`);
    }
  });

  it('counts a secret that was not rotated as a gap after a leak', async () => {
    await writeEvidence(store, { ...evidence, operation: 'leak', leftToUser: ['Passwords.'] });

    expect((await reportOn('leak')).html).toMatch(/Not verified.*Not rotated by.*Only you can change/s);

    await writeEvidence(store, { ...evidence, operation: 'last', leftToUser: ['Passwords.'], leaked: [] });

    expect((await reportOn('last')).html).toMatch(/Only you can change.*Not rotated by/s);
  });

  it("does not give the store's name as the cluster's if an earlier release recorded none", () => {
    expect(files.html).toContain('Name not recorded (stored as prod)');
  });

  it('escapes HTML in names', () => {
    expect(files.html).toContain('&#60;b&#62;ops');
    expect(files.html).not.toContain('<b>');
  });

  it('omits the verification results of an earlier operation with the same name', async () => {
    const { spec, status } = anOperation({ stage: 'Done' });
    await writeEvidence(store, { ...evidence, operation: 'reused' });
    const created = await store.createOperation({ name: 'reused', spec });
    await expect(reportOn('reused')).rejects.toThrow('operation reused is in stage Pending');
    await store.updateOperation(created, { status: { ...status, completedAt: new Date(now).toISOString() } });

    const { report } = JSON.parse((await reportOn('reused')).json);

    expect(report.rejected).toEqual([]);
    expect(report.notVerified[0]).toContain('No evidence was stored');
  });
});

describe.each(['json', 'html'] as const)('the signature of a %s report', (format) => {
  it('is valid only against the CA that issued the signing certificate', async () => {
    const file = Buffer.from(files[format]);

    expect(await verifyReport(file, trusted)).toEqual({
      caFingerprint: trusted[0],
      signedAt: '2026-12-01T00:00:00.000Z',
    });
    await expect(verifyReport(file, [bundle.etcd.certificate.fingerprint])).rejects.toThrow('untrusted CA');
  });

  it('fails when a byte is changed, added or removed', async () => {
    const bytes = [...Buffer.from(files[format])];
    const position = fc.oneof(
      fc.nat(bytes.length - 1),
      fc.nat(8).map((back) => bytes.length - 1 - back),
    );
    const property = fc.property(position, async (at) => {
      for (const changed of [
        bytes.with(at, (bytes[at] ?? 0) + 1),
        bytes.toSpliced(at + 1, 0, 32),
        bytes.toSpliced(at, 1),
      ]) {
        await expect(verifyReport(Buffer.from(changed), trusted)).rejects.toThrow('the report is not valid');
      }
    });

    await fc.assert(property, { seed: 1, numRuns: 80 });
  });
});

describe('the certificate that signs an operation report', () => {
  async function signedBy(signer: CertificateAndKey): Promise<Buffer> {
    const x5c = [signer, bundle.talos].map(({ certificate }) => Buffer.from(certificate.der).toString('base64'));
    const jws = await new FlattenedSign(Buffer.from('page'))
      .setProtectedHeader({ alg: 'EdDSA', cty: 'text/html', x5c })
      .sign(keyObjectOf(signer.key));
    return Buffer.from(`page<!-- JWS ${jws.protected}..${jws.signature} -->\n`);
  }

  it('is not valid for TLS', () => {
    const der = Buffer.from(decodeProtectedHeader(JSON.parse(files.json)).x5c?.[0] ?? '', 'base64');

    expect(new X509Certificate(der)).toMatchObject({ subject: 'CN=ichor-report', keyUsage: ['1.3.6.1.5.5.7.3.36'] });
    expect(verifyChain(certificateFromDer(der), [bundle.talos.certificate], { now, usage: 'client' })).toMatchObject({
      reason: 'wrong-usage',
    });
  });

  it('is issued by the etcd CA if only the etcd CA was rotated', async () => {
    await writeEvidence(store, { ...evidenceOf(anObservation({ targets: ['etcd'] })), operation: 'etcd' });
    const { fingerprint } = bundle.etcd.certificate;

    expect(await verifyReport(Buffer.from((await reportOn('etcd')).json), [fingerprint])).toMatchObject({
      caFingerprint: fingerprint,
    });
  });

  it('fails verification if it is a talosconfig admin certificate', async () => {
    const file = await signedBy(await issueLeaf(bundle.talos, talosAdminProfile({ now })));

    await expect(verifyReport(file, trusted)).rejects.toThrow('not for document signing');
  });

  it('fails verification if its issuer is an untrusted CA with the same name as the trusted CA', async () => {
    const file = await signedBy(
      await issueLeaf(await aNewCa('talos'), { subject: { cn: 'ichor-report' }, usages: ['document'], now }),
    );

    await expect(verifyReport(file, trusted)).rejects.toThrow('not issued by the CA that it names');
  });
});

describe('ichor operation report', () => {
  const run = (...words: string[]) => runInProcess(['operation', 'report', ...words], { now });
  const [file, ca] = [join(folder.path, 'report.html'), join(folder.path, 'ca.crt')];

  it('prints a report whose signature verifies against the cluster directory, a CA file or a CA fingerprint', async () => {
    // As in a fresh clone, opening the directory corrects a mode and says so.
    await writeFile(join(folder.path, 'audit.jsonl'), '');
    await chmod(join(folder.path, 'audit.jsonl'), 0o644);
    await writeFile(file, (await run('done', '--format', 'html', '--dir', folder.path)).stdout);
    await writeFile(ca, bundle.talos.certificate.pem);
    const { fingerprint256 } = new X509Certificate(bundle.talos.certificate.der);

    for (const trust of [
      ['--dir', folder.path],
      ['--ca-file', ca],
      ['--ca-fingerprint', fingerprint256],
    ]) {
      expect(await run('--verify', file, ...trust)).toMatchObject({
        code: 0,
        stdout: expect.stringContaining('The report is valid'),
      });
    }
  });

  it.each([
    [['--verify', import.meta.filename], 'no CA to verify against'],
    [['--verify', import.meta.filename, '--ca-fingerprint', 'ab'], '64 hexadecimal digits'],
    [['--verify', import.meta.filename, '--dir', folder.path], 'no readable signature'],
    [['--verify', '/dev/zero'], 'larger than 16 MiB'],
    [['--verify', 'missing.json'], 'cannot read'],
    [['--ca-file', ca], '--ca-file needs --verify'],
  ])('fails and prints the cause for invalid options or files (case %#)', async (words, message) => {
    const { code, stderr } = await run(...words);

    expect(stderr).toContain(message);
    expect(code).toBeGreaterThan(1);
  });
});
