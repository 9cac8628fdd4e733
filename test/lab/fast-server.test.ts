import { once } from 'node:events';
import { ClientRequest } from 'node:http';
import { createServer } from 'node:https';
import { getCACertificates, setDefaultCACertificates } from 'node:tls';
import { Worker } from 'node:worker_threads';
import { expect, it, onTestFinished, vi } from 'vitest';
import { createConnections } from '../../internal/engine/connections.ts';
import { servingCertificate } from '../../internal/lab/management/serving-certificate.ts';
import { parseCertificates, toPkcs8 } from '../../pkg/pki/index.ts';

const { ca, served } = await servingCertificate('test', '127.0.0.1', Date.now());

/** Answers 200, and is also an HTTPS proxy to itself. Its own thread lets it answer while the client is busy. */
const SERVER = `
  const { parentPort, workerData } = require('node:worker_threads');
  const server = require('node:https').createServer(workerData, (_, reply) => reply.end('{}'));
  server.on('connect', (_, socket) => {
    socket.on('error', () => {}).write('HTTP/1.1 200 OK\\r\\n\\r\\n');
    socket.pipe(require('node:net').connect(server.address().port, '127.0.0.1').on('error', () => {})).pipe(socket);
  });
  server.listen(0, '127.0.0.1', () => parentPort.postMessage(server.address().port));
`;

it.each([false, true])('a busy host reaches a server that answers at once (HTTPS proxy: %s)', async (isProxied) => {
  const workerData = { cert: served.certificate.pem, key: toPkcs8(served.key).expose() };
  await using worker = new Worker(SERVER, { eval: true, workerData });
  const [port] = await once(worker, 'message');
  const proxy = isProxied ? `https://127.0.0.1:${port}` : undefined;
  const { onSocket } = ClientRequest.prototype;
  const busy = vi.spyOn(ClientRequest.prototype, 'onSocket').mockImplementation(function (...args) {
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 100);
    onSocket.apply(this, args);
  });
  const trusted = getCACertificates();
  setDefaultCACertificates([ca]);
  onTestFinished(() => {
    busy.mockRestore();
    setDefaultCACertificates(trusted);
  });
  const { probeHttps, kube } = createConnections({});

  const probe = await probeHttps({ address: '127.0.0.1', port, path: '/', credentials: served, proxy });
  const client = kube({
    server: `https://127.0.0.1:${port}`,
    trust: parseCertificates(ca, 'the CA'),
    credentials: { kind: 'anonymous' },
    proxy,
  });
  const reply = await client.request({ method: 'GET', path: '/', doing: 'ask' }).finally(() => client.close());

  expect({ probe, reply }).toEqual({ probe: { kind: 'answered', status: 200 }, reply: {} });
});

/** A server whose session ticket is still arriving for the first `times` requests. */
async function aServerWithUnreadTickets(times: number) {
  const workerData = { cert: served.certificate.pem, key: toPkcs8(served.key).expose() };
  const worker = new Worker(SERVER, { eval: true, workerData });
  const [port] = await once(worker, 'message');
  const { onSocket } = ClientRequest.prototype;
  // A ticket in pieces leaves unread bytes, on which Node.js ends the request like this, before it has a socket.
  const hangUp = Object.assign(new Error('socket hang up'), { code: 'ECONNRESET' });
  const taken = vi.spyOn(ClientRequest.prototype, 'onSocket').mockImplementation(function (socket) {
    onSocket.call(this, socket, taken.mock.calls.length <= times ? hangUp : undefined);
  });
  const trusted = getCACertificates();
  setDefaultCACertificates([ca]);
  onTestFinished(async () => {
    taken.mockRestore();
    setDefaultCACertificates(trusted);
    await worker.terminate();
  });
  const { probeHttps, kube } = createConnections({});
  const proxy = `https://127.0.0.1:${port}`;
  const client = kube({
    server: proxy,
    trust: parseCertificates(ca, 'the CA'),
    credentials: { kind: 'anonymous' },
    proxy,
  });
  onTestFinished(() => client.close());
  return {
    taken,
    probe: () => probeHttps({ address: '127.0.0.1', port, path: '/', credentials: served, proxy }),
    post: () => client.request({ method: 'POST', path: '/', doing: 'ask' }),
  };
}

it.each([
  ['probe', { kind: 'answered', status: 200 }],
  ['post', {}],
])('a %s through an HTTPS proxy is repeated if Node.js hangs up before sending it', async (call, answer) => {
  const server = await aServerWithUnreadTickets(1);

  expect(await server[call]()).toEqual(answer);
  expect(server.taken).toHaveBeenCalledTimes(2);
});

it('a request is repeated only once, and counts as not sent', async () => {
  const { post, taken } = await aServerWithUnreadTickets(Infinity);

  await expect(post()).rejects.toMatchObject({ kind: 'unreachable', outcome: 'not-done' });
  expect(taken).toHaveBeenCalledTimes(2);
});

it('a request that the server has received is not repeated', async () => {
  let requests = 0;
  const server = createServer({ cert: served.certificate.pem, key: toPkcs8(served.key).expose() }, ({ socket }) => {
    requests++;
    socket.destroy();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const client = createConnections({}).kube({
    server: `https://127.0.0.1:${server.address().port}`,
    trust: parseCertificates(ca, 'the CA'),
    credentials: { kind: 'anonymous' },
  });
  onTestFinished(() => {
    client.close();
    server.close();
  });

  await expect(client.request({ method: 'POST', path: '/', doing: 'ask' })).rejects.toMatchObject({
    outcome: 'unknown',
  });
  expect(requests).toBe(1);
});
