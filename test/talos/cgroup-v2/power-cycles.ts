// Runs inside the guest: powers one node on twice, prints its logs, and removes its control groups.
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { cgroupProcesses, cgroupVersion, childCgroups, removeCgroup, TOP } from '../host/cgroups.ts';
import { namespaceOf } from '../host/network.ts';
import { cgroupOf, machineDirectory } from '../layout.ts';
import { launchSupervisor } from '../machine.ts';
import type { ClusterRecord } from '../record.ts';
import { waitFor } from '../wait.ts';

const record = { name: 'guest', index: 0, directory: '/cluster', rootfs: '/rootfs' } as ClusterRecord;
const [cgroups, group] = [cgroupVersion(), cgroupOf(record.name, 'cp1')];
const at = (path: string): string => join(machineDirectory(record.directory, 'cp1'), path);
const read = (path: string): string => readFileSync(at(path), 'utf8');

for (const path of ['etc', 'volumes/state', 'volumes/opt']) mkdirSync(at(path), { recursive: true });
for (const path of ['etc/hosts', 'userdata']) writeFileSync(at(path), '');
symlinkSync('/proc/1/ns/net', namespaceOf({ cluster: record.name, index: record.index }, 'cp1'));

for (let cycle = 0; cycle < 2; cycle += 1) {
  writeFileSync(at('supervisor.log'), '');
  launchSupervisor(record, 'cp1', cgroups);
  const isOff = () => read('supervisor.log') !== '' && cgroupProcesses(cgroups, group).length === 0;
  await waitFor('the node to shut down', 600_000, isOff);
  console.log(read('supervisor.log'));
}
console.log(read('console.log'));
console.log(`node: leaves ${childCgroups(cgroups, group).length} groups`);
await removeCgroup(cgroups, TOP);
console.log('node: removed');
