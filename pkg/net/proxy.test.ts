import { inspect } from 'node:util';
import { describe, expect, it } from 'vitest';
import { forwardProxy } from '../../test/support/forward-proxy.ts';
import { dial, parseProxy, proxyFromEnvironment } from './index.ts';

describe('choosing a proxy from environment variables', () => {
  it.each([
    ['', '192.0.2.1', true],
    ['', '127.77.0.1', false],
    ['', 'localhost', false],
    ['*', 'a.example', false],
    ['192.0.2.0/24', '192.0.2.1', false],
    ['192.0.2.0/99', '192.0.2.1', true],
    ['2.1', '192.0.2.1', true],
    ['x, 192.0.2.1:50000', '192.0.2.1', false],
    ['192.0.2.1:6443', '192.0.2.1', true],
    ['2001:db8::/32', '2001:db8::1', false],
    ['2001:db8:0::1', '2001:db8::1', false],
    ['A.example', 'cp.a.example', false],
    ['a.example', 'banana.example', true],
    ['.a.example', 'a.example', true],
    ['*.a.example', 'cp.a.example', false],
  ])('decides from NO_PROXY=%j whether to proxy %s (expected: %s)', (exceptions, host, isProxied) => {
    const proxy = proxyFromEnvironment({ host, port: 50_000 }, { https_proxy: 'p:3128', NO_PROXY: exceptions });

    expect(proxy).toBe(isProxied ? 'p:3128' : undefined);
  });
});

describe('a proxy URL', () => {
  it('may be "direct", or leave out the scheme or the port', () => {
    expect(parseProxy('direct')).toBeUndefined();
    expect(parseProxy('p:3128')).toMatchObject({ protocol: 'http:', host: 'p', port: 3128 });
    expect(parseProxy('socks5://me:a%40b@[::1]')).toMatchObject({
      host: '::1',
      port: 1080,
      login: { password: 'a@b' },
    });
  });

  it.each([
    ['http://me:hunter2@', 'HTTP 407'],
    ['socks5://me:hunter2@', 'did not connect to 127.0.0.1:1'],
    ['ftp://me:hunter2@', 'invalid proxy URL'],
    ['http://me:hunter2%@', 'invalid proxy URL'],
  ])('never has its password revealed in a connection error (%s fails with "%s")', async (prefix, message) => {
    using proxy = await forwardProxy('me:other');
    const destination = { host: '127.0.0.1', port: 1, proxy: prefix + proxy.address };

    const error = await dial(destination, new AbortController().signal).catch((reason: unknown) => reason);

    expect(String(error)).toContain(message);
    expect(inspect(error, { depth: 9 })).not.toContain('hunter2');
  });
});
