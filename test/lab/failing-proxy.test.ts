import { once } from 'node:events';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { createConnections } from '../../internal/engine/index.ts';
import { type Lab, startLab } from '../../internal/lab/index.ts';
import { aFolder, runInProcess } from '../builders/cli.ts';
import { describeReal } from '../support/real.ts';

describeReal('the advice for a failure at a proxy', { loopback: true }, () => {
  const folder = aFolder();
  const path = join(folder.path, 'talosconfig');
  let [lab, talosconfig]: [Lab?, string?] = [];
  beforeAll(async () => {
    lab = await startLab({
      controlPlanes: 1,
      workers: 0,
      talosVersion: '1.14.1',
      bootSeconds: 0.5,
      directory: folder.path,
    });
    talosconfig = readFileSync(path, 'utf8');
    rmSync(join(folder.path, 'kubeconfig'));
  });
  afterAll(async () => {
    await lab.close();
    folder[Symbol.dispose]();
  });

  /** The address of a proxy that answers with `status` or hangs up, except for the port that it allows. */
  async function aProxy(status?: number, allowed?: number): Promise<string> {
    const server = createServer((client) => {
      client
        .on('error', () => undefined)
        .once('data', (request) => {
          if (!request.includes(`:${allowed} `)) return void client.end(status && `HTTP/1.1 ${status} No\r\n\r\n`);
          client.write('HTTP/1.1 200 OK\r\n\r\n');
          client.pipe(connect(allowed, lab.world.find('cp1').address).on('error', () => client.destroy())).pipe(client);
        });
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    onTestFinished(() => void server.close());
    return `127.0.0.1:${server.address().port}`;
  }

  /** The next step of the status, and the advice of a plan. */
  async function adviceThrough(url: string): Promise<string[]> {
    writeFileSync(path, talosconfig.replace(/^( +)endpoints:/m, `$1proxy-url: '${url}'\n$&`));
    const options = { directory: folder.path, now: Date.now(), connections: createConnections({}) };
    const status = await runInProcess('cluster status -o json'.split(' '), options);
    const plan = await runInProcess('cluster rotate --all --dry-run'.split(' '), options);
    expect(JSON.stringify([status, plan])).not.toMatch(/alice|hunter/);
    return [JSON.parse(status.stdout).next.description, plan.stderr.trim().split('\n').at(-1)];
  }
  const both = (text: string) => [expect.stringContaining(text), expect.stringContaining(text)];

  it('names a proxy that is down, and the file that sets it', async () => {
    expect(await adviceThrough('socks5://alice:hunter2@127.0.0.1:1')).toEqual(
      both(`cannot connect through the proxy socks5://127.0.0.1:1 from ${path}.`),
    );
  });

  it('names the talosconfig of an import', async () => {
    await adviceThrough('socks5://alice:hunter2@127.0.0.1:1');
    const options = { directory: folder.path, now: Date.now(), connections: createConnections({}) };

    const { stderr } = await runInProcess(['cluster', 'import', '--dir', 'new', '--talosconfig', path], options);

    expect(stderr).toContain(`the proxy socks5://127.0.0.1:1 from ${path}`);
    expect(stderr).not.toMatch(/alice|hunter/);
  });

  it.each([
    'http://alice:1/hunter2@127.0.0.1:1',
    'http://alice:hunter%@127.0.0.1:1',
    'ftp://alice:hunter2@127.0.0.1:1',
    'socks5://alice%3Ahunter2%40127.0.0.1:1',
  ])('names only the file for the invalid URL %s', async (url) => {
    expect(await adviceThrough(url)).toEqual(both(`the invalid proxy URL from ${path}.`));
  });

  it('gives the way out if the proxy allows only the Talos API', async () => {
    const url = `http://alice:hunter2@${await aProxy(403, 50_000)}`;

    const advice = await adviceThrough(url);

    expect(advice).toEqual(both('get a kubeconfig without a proxy'));
    expect(advice.join()).not.toContain('reboot');
  });

  it.each([502, undefined])(
    'does not blame a proxy that answers %s, as it may for a node that is down',
    async (status) => {
      const url = `http://${await aProxy(status)}`;

      expect(await adviceThrough(url)).toEqual(both(`Ichor connects through the proxy ${url}`));
    },
  );

  it('names HTTPS_PROXY', async () => {
    const address = await aProxy(407);
    const { kube } = createConnections({ HTTPS_PROXY: `alice:hunter2@${address}` });
    const trust = [lab.world.bundle.kubernetes.certificate];
    const client = kube({ server: 'https://api.invalid', trust, credentials: { kind: 'anonymous' } });

    await expect(client.request({ method: 'GET', path: '/', doing: 'ask' })).rejects.toThrow(
      `HTTP 407 (using the proxy http://${address} from HTTPS_PROXY)`,
    );
  });
});
