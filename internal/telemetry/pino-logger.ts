import { open } from 'node:fs/promises';
import type { Logger } from './logger.ts';

/**
 * A logger that appends JSON lines to a file, which is made with mode 0600. pino
 * is loaded here, and only when a log was asked for.
 *
 * @throws Error of the file system when the file cannot be opened
 */
export async function openPinoLogger(file: string): Promise<Logger> {
  // Open the file before pino does, so that a missing directory fails here and the file gets mode 0600.
  const handle = await open(file, 'a', 0o600);
  await handle.close();
  const { default: pino } = await import('pino');
  const destination = pino.destination({ dest: file, sync: true });
  const log = pino(
    { base: { program: 'ichor' }, timestamp: pino.stdTimeFunctions.isoTime, messageKey: 'event' },
    destination,
  );
  // Background work, such as an event that is given up at the exit, can outlive the log. pino would throw.
  let isOpen = true;
  return {
    info: (event, fields) => (isOpen ? log.info(fields ?? {}, event) : undefined),
    warn: (event, fields) => (isOpen ? log.warn(fields ?? {}, event) : undefined),
    close: async () => {
      if (!isOpen) return;
      isOpen = false;
      destination.flushSync();
      destination.end();
    },
  };
}
