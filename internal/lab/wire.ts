import type { Socket } from 'node:net';
import { Duplex } from 'node:stream';

/** The byte stream of one TCP connection, between the socket and the TLS layer. */
export interface Wire {
  readonly stream: Duplex;
  /**
   * Rejects the client with a final message, such as a TLS alert, which `last` builds from all bytes sent so far. Then
   * closes gracefully, so that the client can read the message.
   */
  refuse(last: (sent: Buffer) => Buffer): void;
  /** Stops recording the bytes that are sent. */
  forget(): void;
  /** Stops all traffic in both directions. */
  freeze(): void;
  /** Closes the connection after flushing, so that the peer can still read what was sent. */
  hangUp(): void;
  /** Breaks the connection (RST). */
  reset(): void;
}

/** How long a client may keep its side of a closed connection open. */
const LINGER_MS = 5_000;

/** Wraps a TCP socket in a {@link Wire}. */
export function wireOver(raw: Socket): Wire {
  let sent: Buffer[] | undefined = [];
  let isFrozen = false;
  let isRefused = false;
  const stream = new Duplex({
    read: () => {
      if (!isFrozen) raw.resume();
    },
    write(chunk: Buffer, _encoding, done) {
      sent?.push(chunk);
      // While frozen, never complete the write, because a real sender is not notified of lost packets.
      if (isFrozen) return;
      if (raw.destroyed) done();
      else raw.write(chunk, () => done());
    },
    final(done) {
      if (!isFrozen) raw.end();
      done();
    },
    destroy(error, done) {
      if (!isFrozen) raw.destroy();
      done(error);
    },
  });
  raw.on('data', (chunk: Buffer) => {
    if (isFrozen || isRefused) return;
    if (!stream.push(chunk)) raw.pause();
  });
  raw.on('end', () => stream.push(null));
  raw.on('error', () => stream.destroy());
  raw.on('close', () => stream.destroy());
  return {
    stream,
    refuse(last) {
      if (raw.destroyed) return;
      // Keep reading until the client closes or times out. Closing with unread bytes would reset the connection, and
      // the client would lose the TLS alert.
      isRefused = true;
      raw.resume();
      raw.setTimeout(LINGER_MS, () => raw.destroy());
      raw.end(last(Buffer.concat(sent ?? [])));
      sent = undefined;
    },
    forget() {
      sent = undefined;
    },
    freeze() {
      isFrozen = true;
      raw.pause();
    },
    hangUp() {
      if (isFrozen) {
        raw.destroy();
        return;
      }
      raw.setTimeout(LINGER_MS, () => raw.destroy());
      raw.destroySoon();
    },
    reset() {
      isFrozen = false;
      raw.resetAndDestroy();
      stream.destroy();
    },
  };
}
