import { gzipSync } from 'node:zlib';
import { expect, it } from 'vitest';
import { TARGETS } from '../../../api/v1alpha1/index.ts';
import { issueLeaf, Secret, signToken } from '../../../pkg/pki/index.ts';
import { aBundleDocument, aNewCa } from '../../../test/builders/bundle.ts';
import { aTalosconfig } from '../../../test/builders/talosconfig.ts';
import { secretsMatcher } from '../stale/secrets-matcher.ts';
import { copyMatcher } from './match.ts';

const { bundle } = await aBundleDocument();
const now = bundle.talos.certificate.notBefore;
const key = { provider: 'secretbox', name: 'key2', secret: bundle.secretboxEncryptionSecret };
const leafOf = async (ca) =>
  (await issueLeaf(ca, { subject: { cn: 'client' }, usages: ['client'], now })).certificate.pem;
const worker = `token: ${bundle.trustdToken.expose()}\ncrt: ${btoa(bundle.talos.certificate.pem)}\nkey: ""\n`;
const token = signToken({ sub: 'ci' }, bundle.serviceAccount).expose();

it.each([
  ['a worker config', worker, ['talos', 'talos-token']],
  [
    'compressed user data in JSON',
    btoa(JSON.stringify([gzipSync(worker).toString('base64')])),
    ['talos', 'talos-token'],
  ],
  ['wrapped base64', btoa(worker).replaceAll(/.{76}/g, '$&\r\n'), ['talos', 'talos-token']],
  ['a talosconfig', await aTalosconfig(bundle.talos, now), ['talos']],
  ['a CA in a JSON string', JSON.stringify({ ca: bundle.etcd.certificate.pem }), ['etcd']],
  ['a client certificate alone', await leafOf(bundle.kubernetes), ['kubernetes']],
  ['a certificate of the nameless aggregator CA', await leafOf(bundle.aggregator), ['kubernetes-aggregator']],
  ['an indented private key', bundle.etcd.key.expose().replaceAll('\n', '\n    '), ['etcd']],
  ['a token', `{"bearerToken":"${token}"}`, ['service-account']],
  ['the encryption key', key.secret.expose(), ['etcd-encryption']],
  ['the bootstrap token', btoa(bundle.bootstrapToken.expose()), ['bootstrap-token']],
  ["another cluster's certificate", await leafOf(await aNewCa('kubernetes')), []],
  ['a token with another signature', token.replace(/[^.]+$/, 'AAAA'), []],
  ['a damaged certificate', '-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----', []],
  ['a value that expands beyond the limit', gzipSync(worker.padEnd(2 ** 23)), []],
])('finds the targets that make %s stale', (_, value, expected) => {
  expect(TARGETS.filter((target) => copyMatcher(bundle, [key], [target])(Buffer.from(value)))).toEqual(expected);
});

it('tells a bundle from a credential', async () => {
  const copyIn = (value) => copyMatcher(bundle, [key], TARGETS)(Buffer.from(value));

  expect(copyIn(btoa(bundle.talos.certificate.pem + bundle.talos.key.expose()))).toBe('secret');
  expect(copyIn(await aTalosconfig(bundle.talos, now))).toBe('credential');
});

it('does not take a word for a copy of a very short token', async () => {
  const short = { ...bundle, trustdToken: Secret.of('token', 'test') };
  const isStale = await secretsMatcher({ readDocument: async () => undefined }, short);

  expect(copyMatcher(short, [], TARGETS)(Buffer.from('a test'))).toBeUndefined();
  expect(isStale('a test')).toBe(false);
  expect(isStale(bundle.bootstrapToken.expose())).toBe(true);
});
