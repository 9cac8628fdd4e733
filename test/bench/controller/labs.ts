// A child process that serves labs for the benchmark: node labs.ts DIRECTORY NETWORK COUNT CONTROL_PLANES WORKERS
import 'reflect-metadata';
import { join } from 'node:path';
import { startLab } from '../../../internal/lab/index.ts';
import type { RealClock } from '../../../internal/lab/real-clock.ts';

export interface ServedLab {
  readonly directory: string;
  readonly endpoints: readonly string[];
}

const [parent = '', network = '', count, controlPlanes, workers] = process.argv.slice(2);
process.once('disconnect', () => process.exit());
const labs: ServedLab[] = [];
for (let index = 0; index < Number(count); index += 1) {
  const directory = join(parent, `${network}-${index}`);
  const { world } = await startLab({
    directory,
    network,
    controlPlanes: Number(controlPlanes),
    workers: Number(workers),
    talosVersion: '1.14.1',
    bootSeconds: 13,
  });
  // Stop the clock of every lab but the first, because a thousand running simulations would use a whole core. Idle
  // nodes only have to answer and renew their Leases.
  if (index > 0) {
    (world.clock as RealClock).stop();
    setInterval(() => {
      for (const machine of world.machines()) world.kubernetes.heartbeat(world, machine);
    }, 10_000);
  }
  labs.push({ directory, endpoints: world.planes().map(({ address }) => address) });
}
process.send?.(labs);
