import { join } from 'node:path';
import { expect, it } from 'vitest';
import { CA_TARGETS, type TalosOperation } from '../../api/v1alpha1/index.ts';
import { caOf } from '../../pkg/bundle/index.ts';
import { describeReal } from '../support/real.ts';
import { output } from '../support/run.ts';
import { succeeded } from '../talos/clients.ts';
import { type TalosCluster, talosCluster } from '../talos/cluster.ts';
import { BUSY_ATTEMPT_MS, startTraffic } from '../talos/traffic.ts';
import { waitFor } from '../talos/wait.ts';
import { deployWorkloads } from '../talos/workloads.ts';
import { operatorDirectory } from './cluster-directory.ts';
import {
  bundleIn,
  expectHealthy,
  expectIdentityKept,
  expectNothingLeft,
  expectOldRefused,
  expectValidConfigurations,
  takeBefore,
} from './end-state.ts';
import { buildIchor, readAudit, startIchor } from './ichor-process.ts';
import { type Moment, momentText, runUntilKilled } from './kill-moments.ts';
import { credentialsIn } from './kubeconfig-credentials.ts';
import { followKubeconfig } from './observed-rotation.ts';

const NEEDS = { tools: ['machined', 'talosctl', 'kubectl', 'etcdctl'], root: true, linux: true };

/**
 * The points at which Ichor is killed, in rotation order: in each stage, at each step of a rolling reboot, between
 * recording a reboot and requesting it, in the hand-off, while the bundle is replaced, and up to the last step.
 */
const MOMENTS: readonly Moment[] = [
  { entry: { effect: 'write-record', phase: 'before' } },
  { file: /^rotation\.yaml$/ },
  { entry: { effect: 'apply-config', phase: 'before', stage: 'Accepting' } },
  { entry: { effect: 'apply-config', phase: 'after', stage: 'Accepting' } },
  { entry: { effect: 'apply-config', phase: 'after', stage: 'Accepting', machine: 'w1' } },
  { entry: { effect: 'cordon', phase: 'before', stage: 'Accepting' } },
  { entry: { effect: 'drain', phase: 'before', stage: 'Accepting' } },
  { entry: { effect: 'reboot', phase: 'before', stage: 'Accepting' } },
  { entry: { effect: 'uncordon', phase: 'before', stage: 'Accepting' } },
  { entry: { effect: 'cordon', phase: 'after', stage: 'Accepting' } },
  { entry: { effect: 'reboot', phase: 'after', stage: 'Accepting' } },
  { entry: { effect: 'uncordon', phase: 'after', stage: 'Accepting' } },
  { entry: { effect: 'enter-stage', phase: 'after', stage: 'Accepting' } },
  { file: /^kubeconfig\.new$/ },
  { file: /^talosconfig\.old$/ },
  { entry: { effect: 'enter-stage', phase: 'after', stage: 'AwaitingCredentials' } },
  { entry: { effect: 'apply-config', phase: 'before', stage: 'Issuing' } },
  { entry: { effect: 'apply-config', phase: 'after', stage: 'Issuing' } },
  { entry: { effect: 'enter-stage', phase: 'before', stage: 'Issuing' } },
  { entry: { effect: 'apply-config', phase: 'before', stage: 'Dropping' } },
  { entry: { effect: 'apply-config', phase: 'after', stage: 'Dropping' } },
  { entry: { effect: 'reset-authentication', phase: 'before' } },
  { entry: { effect: 'drain', phase: 'after', stage: 'Dropping' } },
  { entry: { effect: 'reboot', phase: 'after', stage: 'Dropping' } },
  { entry: { effect: 'uncordon', phase: 'before', stage: 'Dropping' } },
  { entry: { effect: 'enter-stage', phase: 'after', stage: 'Dropping' } },
  { entry: { effect: 'replace-bundle', phase: 'before' } },
  { file: /^secrets\.previous-/ },
  // Kill after any Finalizing step, because the previous kill may land before or after the bundle is replaced.
  { entry: { phase: 'after', stage: 'Finalizing' } },
  { entry: { effect: 'enter-stage', phase: 'before', stage: 'Finalizing' } },
  { entry: { effect: 'complete', phase: 'before' } },
];

describeReal('a rotation of four CAs on a 3+1 cluster, with the process killed repeatedly', NEEDS, () => {
  it(`completes normally after ${MOMENTS.length} kills`, async () => {
    const program = await buildIchor();
    await using cluster = await talosCluster({ controlPlanes: 3, workers: 1, name: 'kills31' });
    for (const { name } of cluster.controlPlanes) await pinPod(cluster, name);
    const workloads = await deployWorkloads(cluster);
    await using directory = await operatorDirectory(cluster);
    const before = await takeBefore(cluster);
    const kubeconfig = join(directory.path, 'kubeconfig');
    await using traffic = startTraffic({
      servers: cluster.apiServers,
      credentials: credentialsIn(kubeconfig),
      timeoutMs: BUSY_ATTEMPT_MS,
    });
    const hand = followKubeconfig(kubeconfig, traffic);
    const targets = ['--all', '--previous-bundle', 'remove'];
    const args = ['cluster', 'rotate-ca', '--dir', directory.path, '--yes', '--follow', ...targets];

    const certificates = new Map<string, string>();
    for (const moment of MOMENTS) {
      await runUntilKilled(directory.path, args, moment);
      console.info(`killed: ${momentText(moment)}`);
      for (const { name, new: fingerprint } of await certificatesIn(program, directory.path)) {
        // The rotation must use the same new keys after every kill.
        expect(certificates.get(name) ?? fingerprint).toBe(fingerprint);
        certificates.set(name, fingerprint);
      }
    }
    await runToEnd(directory.path, args).finally(() => clearInterval(hand));
    await directory.handBack();
    const after = await bundleIn(directory.path);
    for (const target of CA_TARGETS) {
      expect(caOf(after, target).certificate.fingerprint).toBe(certificates.get(target));
      expect(certificates.get(target)).not.toBe(caOf(before.bundle, target).certificate.fingerprint);
    }
    expectIdentityKept(before.bundle, after);
    expectNothingLeft(directory.path);
    const boots = cluster.machines.map((machine) => machine.boots() - (before.boots[machine.name] ?? 0));
    expect(boots).toEqual([2, 2, 2, 0]);
    // Allow one request more than the six reboots. If Ichor is killed after recording a reboot but before requesting
    // it, the next run cannot know whether the request was sent, and repeats it.
    const asked = readAudit(directory.path).filter((entry) => entry.effect === 'reboot' && entry.phase === 'before');
    expect(asked.length).toBeLessThanOrEqual(7);
    const report = await traffic.stop();
    expect(report.failed, report.failures.join('\n')).toBe(0);
    expect(report.lostWrites).toBe(0);
    expect(report.allDown.times).toBe(0);
    await expectHealthy(cluster);
    await expectValidConfigurations(cluster);
    await expectOldRefused(cluster, before, CA_TARGETS);
    expect(await workloads.pings('reload')).toBe(true);
    for (const reading of ['reload', 'once'] as const)
      await waitFor(
        'a request that succeeds',
        60_000,
        async () => (await workloads.client(reading)).failuresInARow === 0,
      );
  }, 5_400_000);
});

/**
 * Runs the rotation to its end. On a busy host the last kill may come after the last step. In that case nothing is left
 * to resume, and running the command again would start a new rotation.
 */
async function runToEnd(directory: string, args: readonly string[]): Promise<void> {
  const asked = startIchor(['operation', 'get', '--dir', directory, '-o', 'json'], { home: directory });
  expect(await asked.ended, asked.output()).toBe(0);
  const { metadata, status } = JSON.parse(asked.output()) as TalosOperation;
  if (status.phase === 'Completed' && metadata.finalizers.length === 0) return;
  const last = startIchor(args, { home: directory });
  expect(await last.ended, last.output().slice(-3_000)).toBe(0);
}

/**
 * Returns the fingerprints in the operation's status. There are none until the operation has read its rotation record.
 */
async function certificatesIn(
  program: string,
  directory: string,
): Promise<readonly { readonly name: string; readonly new: string }[]> {
  const args = ['operation', 'get', '--dir', directory, '-o', 'json'];
  const operation = JSON.parse(await output(process.execPath, [program, ...args], { env: { HOME: directory } })) as {
    readonly status: { readonly caRotation: { readonly certificates: { name: string; new: string }[] } };
  };
  return operation.status.caRotation.certificates;
}

/** A pod that can run on one control plane only, so that its drains have something to move. */
async function pinPod(cluster: TalosCluster, machine: string): Promise<void> {
  const name = `pinned-${machine}`;
  const labels = { app: name };
  const manifest = {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { name, namespace: 'default' },
    spec: {
      replicas: 1,
      selector: { matchLabels: labels },
      template: {
        metadata: { labels },
        spec: {
          nodeSelector: { 'kubernetes.io/hostname': machine },
          tolerations: [{ key: 'node-role.kubernetes.io/control-plane', operator: 'Exists' }],
          terminationGracePeriodSeconds: 1,
          containers: [{ name: 'web', image: 'ichor/web:1' }],
        },
      },
    },
  };
  succeeded('apply the pinned pod', await cluster.kubectl(['apply', '-f', '-'], { input: JSON.stringify(manifest) }));
  const wait = ['--request-timeout=0', 'wait', `deployment/${name}`, '--for=condition=Available', '--timeout=120s'];
  succeeded('the pinned pod to run', await cluster.kubectl(wait, { timeoutMs: 130_000 }));
}
