import { once } from 'node:events';
import { createSecureServer } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import { forwardProxy } from '../../test/support/forward-proxy.ts';
import { createCa, etcdClientProfile, issueLeaf, toPkcs8 } from '../pki/index.ts';
import { connectEtcd } from './client.ts';

/** A member that answers every call with an empty message. */
async function aMember() {
  const [host, now] = ['127.0.0.1', Date.now()];
  const ca = await createCa('etcd', { now });
  const profile = etcdClientProfile({ now });
  const served = await issueLeaf(ca, { ...profile, usages: ['server'], ips: [host] });
  const calls: string[] = [];
  const server = createSecureServer(
    { cert: served.certificate.pem, key: toPkcs8(served.key).expose() },
    (request, reply) => {
      calls.push(request.url);
      reply.addTrailers({ 'grpc-status': '0' });
      request.resume().on('end', () => reply.end(Buffer.alloc(5)));
    },
  );
  await once(server.listen(0, host), 'listening');
  onTestFinished(() => void server.close());
  const { port } = server.address() as AddressInfo;
  return { calls, options: { host, port, trust: [ca.certificate], credentials: await issueLeaf(ca, profile) } };
}

it.each(['http://me:secret@', 'socks5://'])('compacts through a proxy of the form %s', async (prefix) => {
  const { options, calls } = await aMember();
  using proxy = await forwardProxy('me:secret');

  using client = await connectEtcd({ ...options, proxy: prefix + proxy.address });
  await client.compact();

  expect(calls).toContain('/etcdserverpb.KV/Compact');
  expect(proxy.targets).toEqual([`127.0.0.1:${options.port}`]);
});

it('takes "direct" for no proxy', async () => {
  const { options, calls } = await aMember();

  using _client = await connectEtcd({ ...options, proxy: 'direct' });

  expect(calls).toHaveLength(1);
});

it.each([
  ['HTTP 407', 'http://me:hunter2@', undefined],
  ['invalid proxy URL', 'ftp://me:hunter2@', undefined],
  ['as %2F', 'http://localhost:1/hunter2@', undefined],
  ['does not match', 'socks5://', 'another-member'],
])(
  'is unavailable with "%s", and neither bypasses the proxy nor shows its password',
  async (why, prefix, verifyName) => {
    const { options, calls } = await aMember();
    using proxy = await forwardProxy('me:secret');

    const error = await connectEtcd({ ...options, verifyName, proxy: prefix + proxy.address }).catch((cause) => cause);

    expect(error).toMatchObject({ kind: 'unavailable', message: expect.stringContaining(why) });
    expect(error.message).not.toContain('hunter2');
    expect(calls).toEqual([]);
  },
);
