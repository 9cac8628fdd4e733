import { sayOnStderr } from '../../support/clock-lines.ts';
import { succeeded } from '../../talos/clients.ts';
import type { TalosCluster } from '../../talos/cluster.ts';
import { waitFor } from '../../talos/wait.ts';
import type { Sampler } from './sampler.ts';

const PATIENCE_MS = 600_000;

/** One round as an operator would script it: drain, reboot, uncordon, and wait for the workloads. */
export async function rebootByHand(cluster: TalosCluster, sampler: Sampler): Promise<void> {
  // A call can fail while the load balancer still counts on an API server that has just stopped.
  const kubectl = (...args: string[]): Promise<string> =>
    waitFor(
      `kubectl ${args.join(' ')}`,
      PATIENCE_MS,
      async () => succeeded(args[0], await cluster.kubectl(args, { timeoutMs: PATIENCE_MS })),
      1_000,
    );
  for (const machine of cluster.machines) {
    const { name, address } = machine;
    const boot = machine.bootId();
    sayOnStderr(`bench: draining ${name}`);
    await kubectl('drain', name, '--ignore-daemonsets', '--delete-emptydir-data');
    sayOnStderr(`bench: rebooting ${name}`);
    const reboot = await cluster.talosctl(['reboot', '--wait'], { node: address, timeoutMs: PATIENCE_MS });
    // talosctl can lose track of a node that does reboot.
    if (machine.bootId() === boot) succeeded('talosctl reboot', reboot);
    await sampler.until(`${name} to report its new boot`, ({ boots }) => boots[name] === machine.bootId());
    sayOnStderr(`bench: uncordoning ${name}; talosctl exited with ${reboot.code}`);
    await kubectl('uncordon', name);
    await sampler.untilSettled();
  }
}
