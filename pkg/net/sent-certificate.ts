import type { Socket } from 'node:net';
import { Duplex } from 'node:stream';

/** Why a handshake says nothing about a client certificate. */
export const NO_CERTIFICATE_SENT = 'no client certificate was sent in the TLS handshake';

/** The transport for a TLS client, and what the client has sent over it. */
export interface WatchedSocket {
  readonly stream: Duplex;
  hasSentCertificate(): boolean;
}

/** The types of TLS records and handshake messages (RFC 8446, appendix B). */
const RECORD = { changeCipherSpec: 20, handshake: 22, encrypted: 23 } as const;
const MESSAGE = { clientHello: 1, certificate: 11 } as const;
const HEADER_BYTES = 5;

/** An encrypted Finished has at most 69 bytes, and an empty list of certificates 25. Any certificate has more. */
const MOST_BYTES_WITHOUT = 128;

/**
 * Watches whether a TLS client sends its certificate. OpenSSL silently sends none if it finds it unfit for the server,
 * or if the server asks for none, and Node.js does not report that. The server then refuses a client that it might
 * have accepted.
 */
export function watchCertificate(socket: Socket): WatchedSocket {
  const written: Buffer[] = [];
  let isSent: boolean | undefined;
  const stream = new Duplex({
    read: () => void socket.resume(),
    write(chunk: Buffer, _encoding, done) {
      if (isSent === undefined) {
        written.push(Buffer.from(chunk));
        isSent = holdsCertificate(Buffer.concat(written));
      }
      // The socket reports its own errors.
      socket.write(chunk, () => done());
    },
    final: (done) => void socket.end(() => done()),
    destroy(error, done) {
      socket.destroy();
      done(error);
    },
  });
  socket.on('data', (chunk: Buffer) => stream.push(chunk) || socket.pause());
  socket.on('end', () => stream.push(null));
  socket.on('error', (error) => stream.destroy(error));
  socket.on('close', () => stream.destroy());
  return { stream, hasSentCertificate: () => isSent === true };
}

/**
 * Judges the first record that follows the client's hellos, which holds its certificates if the server asked for them.
 * TLS 1.3 encrypts that record, but not its length. `undefined` if it has not been written yet.
 */
function holdsCertificate(written: Buffer): boolean | undefined {
  if (written.length <= HEADER_BYTES) return undefined;
  const [record, message, length] = [written[0], written[HEADER_BYTES], written.readUInt16BE(3)];
  if (record === RECORD.changeCipherSpec || (record === RECORD.handshake && message === MESSAGE.clientHello))
    return holdsCertificate(written.subarray(HEADER_BYTES + length));
  const mayHold = record === RECORD.encrypted || (record === RECORD.handshake && message === MESSAGE.certificate);
  return mayHold && length > MOST_BYTES_WITHOUT;
}
