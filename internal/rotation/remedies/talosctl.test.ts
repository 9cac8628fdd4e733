import { expect, it } from 'vitest';
import { anObservation } from '../../../test/builders/rotation.ts';
import { remediesFor } from './index.ts';
import { adviceAbout, hostOf } from './talosctl.ts';

const observation = anObservation({ targets: ['etcd'], stage: 'Accepting' });
const addresses = observation.machines.filter(({ role }) => role === 'controlplane').map(({ address }) => address);

it.each([
  ['192.0.2.1:50001', '192.0.2.1'],
  ['[fd00::1]:50000', 'fd00::1'],
  ['fd00::1', 'fd00::1'],
  ['cp1.example', 'cp1.example'],
])('aims talosctl at %s as %s', (address, host) => {
  expect(hostOf({ address })).toBe(host);
});

it('names the node of a block in each command, and leaves a placeholder for one that it does not know', () => {
  const [{ description }] = remediesFor({ reason: 'ApiServerNotReady', message: '', machines: ['cp2'] }, observation);

  expect(description).toContain(`talosctl -n ${addresses[1]} containers -k`);
  expect(description).toContain(`talosctl -n ${addresses[1]} logs -k ID`);
  expect(adviceAbout('UpgradeStaged', undefined, observation.machines)).toContain('talosctl -n NODE meta delete');
});

it.each(['EtcdNotWhole', 'MachineListIncomplete'] as const)(
  'has every etcd member checked, and no node powered on, if a lost quorum shows as %s',
  (reason) => {
    const stopped = {
      talos: { etcdService: { running: false, healthy: false }, apiServerPort: 6443 },
      apiServer: 'refused',
    };
    const down = anObservation({ stage: 'Accepting', except: { cp1: stopped, cp2: stopped, cp3: stopped } });

    const advice = remediesFor({ reason, message: '', machines: ['cp1'] }, down).map(({ description }) => description);

    expect(advice[0]).toContain(`talosctl -n ${addresses.join()} service etcd`);
    expect(advice.join()).not.toMatch(/power on/i);
  },
);
