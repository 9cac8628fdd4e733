import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, expect, it } from 'vitest';
import { CA_TARGETS } from '../../api/v1alpha1/index.ts';
import { caOf } from '../../pkg/bundle/index.ts';
import { describeReal } from '../support/real.ts';
import { succeeded } from '../talos/clients.ts';
import { type TalosCluster, talosCluster } from '../talos/cluster.ts';
import { startTraffic, type Traffic } from '../talos/traffic.ts';
import { type OperatorDirectory, operatorDirectory } from './cluster-directory.ts';
import {
  type Before,
  bundleIn,
  expectHealthy,
  expectIdentityKept,
  expectNothingLeft,
  expectOldRefused,
  expectValidConfigurations,
  takeBefore,
} from './end-state.ts';
import { raiseNoSpace } from './etcd-alarm.ts';
import { applyText, asAdministrator, putStrangersCa } from './foreign-edit.ts';
import { buildIchor } from './ichor-process.ts';
import { credentialsIn } from './kubeconfig-credentials.ts';
import { followKubeconfig } from './observed-rotation.ts';
import { type RunningRotation, startRotation } from './running-rotation.ts';

const NEEDS = { tools: ['machined', 'talosctl', 'kubectl', 'etcdctl'], root: true, linux: true };

/**
 * A long test timeout. A test may wait for a reboot, for its injected fault to take effect, and for Ichor's next check
 * 30 s after the fault is fixed.
 */
const PATIENT = { timeout: 900_000 };

// All tests share one rotation, and each waits for the point at which it injects its fault.
describeReal('a rotation of four CAs on a 3+1 cluster with injected faults', NEEDS, () => {
  let cluster: TalosCluster;
  let directory: OperatorDirectory;
  let before: Before;
  let traffic: Traffic;
  let hand: NodeJS.Timeout;
  let rotation: RunningRotation;

  beforeAll(async () => {
    const program = await buildIchor();
    cluster = await talosCluster({ controlPlanes: 3, workers: 1, name: 'faults31' });
    directory = await operatorDirectory(cluster);
    before = await takeBefore(cluster);
    const kubeconfig = join(directory.path, 'kubeconfig');
    traffic = startTraffic({ servers: cluster.apiServers, credentials: credentialsIn(kubeconfig) });
    hand = followKubeconfig(kubeconfig, traffic);
    rotation = startRotation(directory.path, program);
  });

  // A test that fails must not leave its fault to the next.
  afterEach(async () => {
    for (const machine of cluster?.machines ?? []) await machine.mend();
  });

  afterAll(async () => {
    clearInterval(hand);
    rotation?.ichor.kill9();
    await traffic?.stop();
    await directory?.[Symbol.asyncDispose]();
    await cluster?.[Symbol.asyncDispose]();
  });

  /** The path of the admin talosconfig, whose content changes during the rotation. */
  const talosconfig = () => join(directory.path, 'talosconfig');

  /** A node is uncordoned earlier, and a fault in between would count as part of its reboot. */
  const nextRebootEnds = () =>
    rotation.moment({ phase: 'after', stage: 'Accepting' }, 'has rebooted and etcd is healthy');

  async function etcdMember(name: string): Promise<string> {
    const status = await asAdministrator(talosconfig(), cluster.machine(name), (machine) => machine.etcd.status());
    return status.memberId;
  }

  it('does not apply to the next control plane while another kube-apiserver is frozen', PATIENT, async () => {
    await rotation.moment({
      effect: 'apply-config',
      phase: 'after',
      outcome: 'ok',
      stage: 'Accepting',
      machine: 'cp1',
    });
    expect(await cluster.machine('cp3').freeze('kube-apiserver')).toBe(1);

    await rotation.reason('ApiServerNotReady', 'kube-apiserver on cp3');

    expect(rotation.touched().map(({ machine }) => machine)).toEqual(['cp1']);
    cluster.machine('cp3').thaw();
    await rotation.moment({
      effect: 'apply-config',
      phase: 'after',
      outcome: 'ok',
      stage: 'Accepting',
      machine: 'cp2',
    });
  });

  it('reboots no control plane until an etcd alarm is disarmed', PATIENT, async () => {
    await rotation.moment({ effect: 'apply-config', phase: 'after', outcome: 'ok', stage: 'Accepting', machine: 'w1' });
    const cp2 = cluster.machine('cp2');
    await raiseNoSpace({ address: cp2.address, memberId: await etcdMember('cp2'), bundle: before.bundle });

    await rotation.reason('EtcdAlarm', 'NOSPACE');

    expect(rotation.touched().filter(({ effect }) => effect === 'reboot')).toEqual([]);
    succeeded('disarm', await cluster.talosctl(['etcd', 'alarm', 'disarm'], { node: cp2.address }));
    await rotation.moment({ effect: 'reboot', phase: 'before', stage: 'Accepting' });
  });

  it('reboots no control plane while another has lost power', PATIENT, async () => {
    await nextRebootEnds();
    const first = rotation.touched().find(({ effect }) => effect === 'reboot')?.machine ?? '';
    // Power off a node that has already rebooted. For any other node, powering on would count as its required reboot.
    await cluster.machine(first).powerOff();

    await rotation.reason('MachineUnknown', first);

    // The next node may already be cordoned, but it must not have been rebooted.
    expect(rotation.touched().filter(({ effect }) => effect === 'reboot')).toHaveLength(1);
    await cluster.machine(first).powerOn();
    await nextRebootEnds();
  });

  it('applies the config again to a control plane that was wiped, and reboots it', PATIENT, async () => {
    await nextRebootEnds();
    const member = await etcdMember('cp3');
    await cluster.machine('cp3').replace();

    await rotation.reason('EtcdNotWhole', 'cp3');

    await rotation.moment({ effect: 'apply-config', phase: 'before', stage: 'Accepting', machine: 'cp3' });
    await rotation.moment({ effect: 'reboot', phase: 'before', stage: 'Accepting', machine: 'cp3' });
    await nextRebootEnds();
    // Talos itself removes the old member of the same name when the node joins.
    expect(await etcdMember('cp3')).not.toBe(member);
  });

  it('waits for a node that got the config and then lost its network', PATIENT, async () => {
    await rotation.moment({ effect: 'apply-config', phase: 'after', outcome: 'ok', stage: 'Issuing', machine: 'cp2' });
    const touched = rotation.touched().length;
    await cluster.machine('cp2').cutNetwork();

    await rotation.reason('MachineUnknown', 'cp2');

    expect(rotation.touched()).toHaveLength(touched);
    await cluster.machine('cp2').mendNetwork();
    await rotation.moment({ effect: 'apply-config', phase: 'after', outcome: 'ok', stage: 'Issuing', machine: 'cp3' });
  });

  it('reports a config edit by someone else, and does not overwrite it', PATIENT, async () => {
    // At this point Ichor is verifying cp3, which got the config last.
    const touched = rotation.touched().length;
    const w1 = cluster.machine('w1');
    const text = await asAdministrator(talosconfig(), w1, putStrangersCa);

    try {
      await rotation.reason('ForeignConfiguration', 'w1, talos: machine.ca holds the CA');

      expect(rotation.touched()).toHaveLength(touched);
    } finally {
      await asAdministrator(talosconfig(), w1, (client) => applyText(client, text));
    }
    await rotation.moment({ effect: 'apply-config', phase: 'after', outcome: 'ok', stage: 'Issuing', machine: 'w1' });
  });

  it('changes no other node while one that someone else rebooted is down', PATIENT, async () => {
    // The worker gets the config first. The order of the control planes depends on which one leads
    // kube-controller-manager.
    const dropped = { effect: 'apply-config', phase: 'after', outcome: 'ok', stage: 'Dropping' } as const;
    await rotation.moment({ ...dropped, machine: 'w1' });
    await rotation.moment(dropped);
    const touched = rotation.touched();
    const other = cluster.controlPlanes.find(({ name }) => name !== touched.at(-1)?.machine) ?? cluster.machine('cp2');
    await asAdministrator(talosconfig(), other, (client) => client.reboot('DEFAULT'));

    await rotation.reason('MachineUnknown', other.name);

    expect(rotation.touched()).toHaveLength(touched.length);
    await rotation.moment(dropped);
  });

  it('completes despite the faults, with no lost write and no old CA accepted', { timeout: 1_800_000 }, async () => {
    const code = await rotation.ichor.ended;

    expect(code, rotation.ichor.output().slice(-3_000)).toBe(0);
    await directory.handBack();
    const after = await bundleIn(directory.path);
    for (const target of CA_TARGETS) {
      expect(caOf(after, target).certificate.fingerprint).not.toBe(caOf(before.bundle, target).certificate.fingerprint);
    }
    expectIdentityKept(before.bundle, after);
    expectNothingLeft(directory.path);
    const reboots = rotation.touched().filter(({ effect }) => effect === 'reboot');
    const timesOf = (name: string) => reboots.filter(({ machine }) => machine === name).length;
    // cp3 was wiped and replaced, so it needed one more reboot to load the new CA.
    expect({ cp1: timesOf('cp1'), cp2: timesOf('cp2'), cp3: timesOf('cp3') }).toEqual({ cp1: 2, cp2: 2, cp3: 3 });
    expect((await traffic.stop()).lostWrites).toBe(0);
    await expectHealthy(cluster);
    await expectValidConfigurations(cluster);
    await expectOldRefused(cluster, before, CA_TARGETS);
  });
});
