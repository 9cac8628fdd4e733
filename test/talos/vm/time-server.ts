import { join } from 'node:path';
import { packaged } from './packages.ts';

/** The command for an NTP server on `address`. With -x, chrony never changes the host's clock. */
export function timeServer(packages: string, address: string, directory: string): string[] {
  const settings = [
    `bindaddress ${address}`,
    `allow ${address}/24`,
    'local stratum 1',
    'cmdport 0',
    'bindcmdaddress /',
  ];
  const pidfile = `pidfile ${join(directory, 'time.pid')}`;
  return [...packaged(packages, 'usr/sbin/chronyd'), '-d', '-x', '-4', '-u', 'root', ...settings, pidfile];
}
