import 'reflect-metadata';
import { createPrivateKey, KeyObject, webcrypto } from 'node:crypto';
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { type ClientHttp2Session, connect } from 'node:http2';
import { request } from 'node:https';
import { join } from 'node:path';
import * as x509 from '@peculiar/x509';
import { folderOf } from '../support/folder.ts';
import { output } from '../support/run.ts';

// Minimal clients for the leak check. They do not verify servers: the holder of a leaked bundle would not either.

/** A certificate and its key, in PEM. */
export interface Pair {
  readonly cert: string;
  readonly key: string;
}

const TIMEOUT_MS = 10_000;

/** Decodes a field of secrets.yaml. Talos gives Ed25519 keys a label that OpenSSL does not know. */
export function pemOf(base64: string): string {
  return Buffer.from(base64, 'base64').toString().replaceAll('ED25519 PRIVATE KEY', 'PRIVATE KEY');
}

/** A client certificate for one day, signed by a CA of secrets.yaml. */
export async function clientCertificate(ca: { crt: string; key: string }, subject: string): Promise<Pair> {
  const caKey = createPrivateKey(pemOf(ca.key));
  if (caKey.asymmetricKeyType?.startsWith('ml-dsa')) return mlDsaClientCertificate(pemOf(ca.crt), caKey, subject);
  await using folder = await folderOf({ 'ca.crt': pemOf(ca.crt), 'ca.key': pemOf(ca.key) });
  const args = [
    ...['req', '-x509', '-config', '/dev/null', '-CA', 'ca.crt', '-CAkey', 'ca.key', '-days', '1', '-subj', subject],
    ...['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-noenc', '-keyout', 'key', '-out', 'cert'],
    ...['-addext', 'keyUsage=digitalSignature', '-addext', 'extendedKeyUsage=clientAuth'],
  ];
  await output('openssl', args, { cwd: folder.path });
  const read = (name: string) => readFile(join(folder.path, name), 'utf8');
  return { cert: await read('cert'), key: await read('key') };
}

/**
 * The system's openssl may be too old for ML-DSA. And Node.js sends Go no leaf that ML-DSA has signed, so this one is
 * under a classic intermediate.
 */
async function mlDsaClientCertificate(caPem: string, caKey: KeyObject, subject: string): Promise<Pair> {
  const mlDsa = { name: `${caKey.asymmetricKeyType}`.toUpperCase() };
  const generate = () => webcrypto.subtle.generateKey({ name: 'ECDSA', namedCurve: 'P-256' }, true, ['sign', 'verify']);
  const [middle, keys] = [await generate(), await generate()];
  const intermediate = await x509.X509CertificateGenerator.create({
    subject: 'CN=leak-check',
    issuer: new x509.X509Certificate(caPem).subjectName,
    publicKey: middle.publicKey,
    signingKey: caKey.toCryptoKey(mlDsa, false, ['sign']),
    signingAlgorithm: mlDsa,
    extensions: [new x509.BasicConstraintsExtension(true, undefined, true)],
  });
  const certificate = await x509.X509CertificateGenerator.create({
    subject: subject.slice(1).replaceAll('/', ', '),
    issuer: intermediate.subjectName,
    publicKey: keys.publicKey,
    signingKey: middle.privateKey,
    signingAlgorithm: { name: 'ECDSA', hash: 'SHA-256' },
    extensions: [new x509.ExtendedKeyUsageExtension([x509.ExtendedKeyUsage.clientAuth])],
  });
  const key = KeyObject.from(keys.privateKey).export({ type: 'pkcs8', format: 'pem' }).toString();
  return { cert: `${certificate.toString('pem')}\n${intermediate.toString('pem')}\n`, key };
}

/** One HTTP/2 connection, which is never reopened. */
export interface GrpcConnection extends Disposable {
  /** Makes a call and returns its gRPC status. If no status arrives, rejects with the connection's error. */
  call(path: string, message?: Uint8Array, metadata?: Record<string, string>): Promise<number>;
}

export function grpcConnection(address: string, client?: Pair): GrpcConnection {
  const session: ClientHttp2Session = connect(`https://${address}`, { ...client, rejectUnauthorized: false });
  let failure: Error | undefined;
  session.on('error', (error) => {
    failure ??= error;
  });
  return {
    async call(path, message = new Uint8Array(), metadata = {}) {
      const headers = { ':method': 'POST', ':path': path, 'content-type': 'application/grpc', te: 'trailers' };
      const stream = session.request({ ...headers, ...metadata });
      let status: unknown;
      for (const event of ['response', 'trailers']) {
        stream.on(event, (received) => {
          status ??= received['grpc-status'];
        });
      }
      const frame = Buffer.alloc(5);
      frame.writeUInt32BE(message.length, 1);
      stream.resume().end(Buffer.concat([frame, message]));
      await once(stream, 'close', { signal: AbortSignal.timeout(TIMEOUT_MS) }).catch((error) => {
        throw failure ?? error;
      });
      if (status === undefined) throw failure ?? new Error('the connection closed without a status');
      return Number(status);
    },
    [Symbol.dispose]: () => session.destroy(),
  };
}

/** The HTTP status with which an API server answers a SelfSubjectReview. */
export function reviewSelf(server: string, as: Partial<Pair> & { headers?: Record<string, string> }): Promise<number> {
  return new Promise((resolve, reject) => {
    const options = {
      ...{ ...as, method: 'POST', headers: { ...as.headers, 'content-type': 'application/json' } },
      ...{ rejectUnauthorized: false, agent: false, signal: AbortSignal.timeout(TIMEOUT_MS) },
    };
    request(`${server}/apis/authentication.k8s.io/v1/selfsubjectreviews`, options, (reply) => {
      resolve(reply.resume().statusCode ?? 0);
    })
      .on('error', reject)
      .end(JSON.stringify({ apiVersion: 'authentication.k8s.io/v1', kind: 'SelfSubjectReview' }));
  });
}
