import { existsSync } from 'node:fs';
import { createServer } from 'node:net';

/** Whether the host has Linux's process file system. */
export const HAS_PROC: boolean = existsSync('/proc/self/stat');

/** Whether a server can listen anywhere in 127.0.0.0/8, as labs do. macOS has only 127.0.0.1. */
export const HAS_LOOPBACK_RANGE: boolean = await new Promise((resolve) => {
  const server = createServer().once('error', () => resolve(false));
  server.listen(0, '127.254.254.254', () => server.close(() => resolve(true)));
});
