import { existsSync } from 'node:fs';
import { createServer } from 'node:net';

/** Whether the host has Linux's process file system. */
export const HAS_PROC: boolean = existsSync('/proc/self/stat');

/** An address that no other test process tries at the same time. */
const OWN_ADDRESS = `127.${1 + (process.pid >> 16)}.${(process.pid >> 8) & 0xff}.${process.pid & 0xff}`;

/** Whether a lab can have its ports anywhere in 127.0.0.0/8. macOS has only 127.0.0.1, and k3s takes two ports. */
export const HAS_LOOPBACK_RANGE: boolean = (await Promise.all([2379, 2380, 6443, 10_250].map(isFree))).every(Boolean);

function isFree(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer().once('error', () => resolve(false));
    server.listen(port, OWN_ADDRESS, () => server.close(() => resolve(true)));
  });
}
