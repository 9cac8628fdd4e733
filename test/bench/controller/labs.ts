// A child process that serves labs for the benchmark: node labs.ts DIRECTORY NETWORK COUNT
import 'reflect-metadata';
import { join } from 'node:path';
import { startLab } from '../../../internal/lab/index.ts';

export interface ServedLab {
  readonly directory: string;
  readonly endpoints: readonly string[];
}

const [parent = '', network = '', count] = process.argv.slice(2);
process.once('disconnect', () => process.exit());
const labs: ServedLab[] = [];
for (let index = 0; index < Number(count); index += 1) {
  const directory = join(parent, `${network}-${index}`);
  const { world } = await startLab({
    directory,
    network,
    controlPlanes: 3,
    workers: 1,
    talosVersion: '1.14.1',
    bootSeconds: 13,
  });
  labs.push({ directory, endpoints: world.planes().map(({ address }) => address) });
}
process.send?.(labs);
