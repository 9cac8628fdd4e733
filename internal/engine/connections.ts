import { request } from 'node:https';
import type { Duplex } from 'node:stream';
import { connect } from 'node:tls';
import { connectEtcd } from '../../pkg/etcd/index.ts';
import { createKubeClient } from '../../pkg/kube/index.ts';
import {
  type Address,
  dial,
  NO_CERTIFICATE_SENT,
  type ProxySetting,
  proxyFromEnvironment,
  retryUnsent,
  secured,
  splitAddress,
  watchCertificate,
  watchUnsent,
} from '../../pkg/net/index.ts';
import { toPkcs8 } from '../../pkg/pki/index.ts';
import { APID_PORT, createTalosMachine, probeTls, probeTrustd, TRUSTD_PORT } from '../../pkg/talos/index.ts';
import type { Connections, HttpsOutcome, HttpsProbe } from './ports.ts';

/** How long one HTTPS probe may take. */
const PROBE_MS = 5_000;

/** Creates connections over real sockets. One without its own proxy setting follows `HTTPS_PROXY` and `NO_PROXY`. */
export function createConnections(env: NodeJS.ProcessEnv = process.env): Connections {
  const proxied = <T extends ProxySetting>(options: T, target: Address): T =>
    options.proxy === undefined
      ? { ...options, proxy: proxyFromEnvironment(target, env), proxySource: 'HTTPS_PROXY' }
      : options;
  return {
    talos: (options) => createTalosMachine(proxied(options, splitAddress(options.address, APID_PORT))),
    kube: (options) => createKubeClient(proxied(options, splitAddress(URL.parse(options.server)?.host ?? '', 443))),
    etcd: (options) => connectEtcd(proxied(options, { host: options.host, port: options.port ?? 2379 })),
    probeTls: (options) => probeTls(proxied(options, options)),
    probeTrustd: (options) => probeTrustd(proxied(options, { port: TRUSTD_PORT, ...options })),
    probeHttps: (probe) => probeHttps(proxied(probe, { host: probe.address, port: probe.port })),
  };
}

/**
 * One GET with a client certificate over a connection of its own. The server is
 * not verified: the question is only whether it takes our certificate, and
 * kubelets serve self-signed ones. Nothing secret is sent.
 */
async function probeHttps(probe: HttpsProbe): Promise<HttpsOutcome> {
  const signal = AbortSignal.timeout(PROBE_MS);
  let hasSent = (): boolean => false;
  const outcome = await retryUnsent(async (pauseMs) => {
    const socket = await dial({ host: probe.address, port: probe.port, proxy: probe.proxy }, signal);
    const { stream, hasSentCertificate } = watchCertificate(socket);
    hasSent = hasSentCertificate;
    return get(stream, probe, signal, pauseMs).finally(() => socket.destroy());
  }).catch((error: Error) => (signal.aborted ? TIMED_OUT : endOf(error)));
  const isRefusal = outcome.kind === 'untrusted-client' || (outcome.kind === 'answered' && outcome.status === 401);
  return isRefusal && !hasSent() ? { kind: 'failed', message: NO_CERTIFICATE_SENT } : outcome;
}

const TIMED_OUT: HttpsOutcome = { kind: 'unreachable', message: `no answer within ${PROBE_MS / 1000} s` };

async function get(socket: Duplex, probe: HttpsProbe, signal: AbortSignal, pauseMs: number): Promise<HttpsOutcome> {
  const { certificate, key } = probe.credentials;
  const tls = connect({ socket, cert: certificate.pem, key: toPkcs8(key).expose(), rejectUnauthorized: false });
  await secured(tls, signal, pauseMs);
  return new Promise((resolve, reject) => {
    const sent = request(
      {
        host: probe.address,
        port: probe.port,
        path: probe.path,
        method: 'GET',
        headers: { 'user-agent': 'ichor', ...probe.headers },
        createConnection: () => tls,
        signal,
      },
      (reply) => {
        resolve({ kind: 'answered', status: reply.statusCode ?? 0 });
        reply.destroy();
      },
    );
    watchUnsent(sent).on('error', reject);
    sent.end();
  });
}

/**
 * The TLS alerts that mean that the server rejected our certificate: bad certificate, certificate unknown, unknown CA
 * and access denied (RFC 8446, 6.2). Other alerts do not. For example, a kubelet that waits for its serving certificate
 * (`serverTLSBootstrap`) ends every handshake with an internal error.
 */
const REFUSALS: readonly number[] = [42, 46, 48, 49];

function endOf(error: Error): HttpsOutcome {
  const message = error.message.trim();
  const code = 'code' in error ? String(error.code) : '';
  // Node.js reports an alert during the handshake as EPROTO, and a later alert by name. OpenSSL's message has the alert
  // number in both cases.
  const alert = /SSL alert number (\d+)/.exec(message)?.[1];
  if (REFUSALS.includes(Number(alert))) return { kind: 'untrusted-client', message };
  return { kind: code === 'EPROTO' || code.startsWith('ERR_SSL_') ? 'failed' : 'unreachable', message };
}
