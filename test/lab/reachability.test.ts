import { join } from 'node:path';
import { expect, it } from 'vitest';
import { createTalosMachine, readTalosconfigFile, selectContext } from '../../pkg/talos/index.ts';
import { forwardProxy } from '../support/forward-proxy.ts';
import { describeReal } from '../support/real.ts';

import { EVERYTHING, firewalledLab, forwardPort } from './firewalled-lab.ts';

const { folder, lab, addressOf, rotate, edit } = firewalledLab();

const WORKER = /\.31:/;
const CLUSTER_ENDPOINT = /\.10:/;

describeReal('Ichor, with a cluster behind a firewall', { loopback: true }, () => {
  it.each(['http://me:secret@', 'socks5://'])('connects through a proxy-url of the form %s', async (prefix) => {
    using proxy = await forwardProxy('me:secret');
    edit('talosconfig', /^( +)endpoints:/m, `$1proxy-url: ${prefix}${proxy.address}\n$&`);
    edit('kubeconfig', /^( +)server:/m, `$1proxy-url: ${prefix}${proxy.address}\n$&`);

    expect(await rotate(EVERYTHING, '--dry-run')).not.toMatch(/No direct route|cannot reach|does not work|me:secret/);
    expect(proxy.targets).toEqual(expect.arrayContaining([`${addressOf('w1')}:50000`, `${addressOf('cp3')}:6443`]));
  });

  it('reaches a firewalled node at the address given with --node-address', async () => {
    const address = await forwardPort(addressOf('w1'), 50_000);

    expect(await rotate(WORKER, '--dry-run', '--node-address', `w1=${address}`)).not.toMatch(
      /No direct route|cannot reach/,
    );
  });

  it('does not use a --node-address that leads to a different node', async () => {
    const output = await rotate(WORKER, '--dry-run', '--node-address', `w1=${addressOf('cp2')},w9=127.0.0.1:1`);

    expect(output).toContain('The address set for w1 is unreachable or leads to another node');
    expect(output).toContain('An address is set for w9, but the cluster has no such node');
  });

  it('does not send a reboot request if a different node answers in place of the intended node', async () => {
    const { trust, credentials } = selectContext(await readTalosconfigFile(join(folder.path, 'talosconfig')), 'lab');
    const route = { address: addressOf('cp1'), node: addressOf('cp2'), verifyName: true };
    const client = createTalosMachine({ name: 'w1', ...route, trust, credentials });

    await expect(client.reboot('DEFAULT')).rejects.toMatchObject({
      outcome: 'not-done',
      message: expect.stringContaining('node "cp2" answered instead of w1'),
    });
    expect(lab().world.find('cp2')?.isRebooting).toBe(false);
  });

  it('warns in the plan if the Kubernetes endpoint is unreachable from this host', async () => {
    expect(await rotate(CLUSTER_ENDPOINT, '--dry-run')).toContain(
      'The Kubernetes endpoint does not work from this host',
    );
  });
});
