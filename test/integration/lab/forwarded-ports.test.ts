import { expect, it } from 'vitest';
import { EVERYTHING, firewalledLab, forwardPort } from '../../lab/firewalled-lab.ts';

const { addressOf, rotate, edit } = firewalledLab();

it('rotates a cluster through one forwarded Talos port and one forwarded Kubernetes port', async () => {
  const talos = await forwardPort(addressOf('cp1'), 50_000);
  const kubernetes = await forwardPort(addressOf('cp2'), 6443);
  edit('talosconfig', /endpoints:(\n +- .*)+/, `endpoints: ["${talos}"]`);
  // Retry the dry run, because Ichor counts an API server that it cannot probe as ready only after some uptime.
  await expect
    .poll(() => rotate(EVERYTHING, '--dry-run', '--k8s-endpoint', kubernetes, '-o', 'json'), {
      timeout: 120_000,
      interval: 3_000,
    })
    .toContain('"blocked": null');

  const output = await rotate(EVERYTHING, '--yes', '--follow', '--k8s-endpoint', kubernetes);

  expect(output).toContain(`w1 (through ${talos})`);
  expect(output).toContain('No direct route to kube-apiserver on cp1, cp2, cp3');
  expect(output).toContain('verified indirectly, from what the nodes report: apid of cp1');
});
