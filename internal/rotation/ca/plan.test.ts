import { describe, expect, it } from 'vitest';
import type { CaTarget } from '../../../api/v1alpha1/index.ts';
import { anObservation, type ObservationOptions } from '../../../test/builders/rotation.ts';
import { NEW, OLD, print } from '../../../test/builders/rotation-material.ts';
import { DEFAULT_SETTINGS } from '../context.ts';
import { planOf } from './plan.ts';
import { settleText } from './plan-settles.ts';

const ALL = ['talos', 'kubernetes', 'etcd', 'kubernetes-aggregator'] as const;

function plan(targets: readonly CaTarget[], options: ObservationOptions = {}) {
  return planOf(anObservation({ stage: 'Pending', targets, ...options }));
}

describe('the plan of a CA rotation', () => {
  it('lists the evacuation hook calls around each reboot, in the stages that reboot', () => {
    const { stages } = plan(['etcd'], { evacuationHook: '/opt/storage' });

    const around = ['/opt/storage evacuate NODE', 'cordon', 'drain', 'reboot', '/opt/storage readmit NODE', 'uncordon'];
    expect(stages.map(({ name, aroundReboot }) => [name, aroundReboot])).toEqual([
      ['Pending', undefined],
      ['Accepting', around],
      ['Issuing', around],
      ['Dropping', around],
      ['Finalizing', undefined],
    ]);
  });

  it('lists every stage, check and warning for the etcd CA on three control planes and a worker', () => {
    expect(plan(['etcd'])).toEqual({
      targets: [{ name: 'etcd', title: 'etcd CA' }],
      controlPlanes: ['cp1', 'cp2', 'cp3'],
      workers: ['w1'],
      stages: [
        {
          name: 'Pending',
          summary: 'check the cluster, then generate and store the new secrets',
          done: false,
          told: [],
          reboots: [],
          rebootsSkippable: false,
          waits: [],
          aboutMs: 0,
        },
        {
          name: 'Accepting',
          summary: 'trust the new CAs',
          done: false,
          told: [['cp1'], ['cp2'], ['cp3']],
          reboots: ['cp1', 'cp2', 'cp3'],
          rebootsSkippable: false,
          waits: [],
          aboutMs: 189_000,
        },
        {
          name: 'Issuing',
          summary: 'issue with the new CAs',
          done: false,
          told: [['cp1'], ['cp2'], ['cp3']],
          reboots: ['cp1', 'cp2', 'cp3'],
          rebootsSkippable: true,
          waits: [],
          aboutMs: 9_000,
        },
        {
          name: 'Dropping',
          summary: 'stop trusting the old CAs',
          done: false,
          told: [['cp1'], ['cp2'], ['cp3']],
          reboots: ['cp1', 'cp2', 'cp3'],
          rebootsSkippable: false,
          waits: [],
          aboutMs: 189_000,
        },
        {
          name: 'Finalizing',
          summary: 'update the bundle, verify the old secrets are refused',
          done: false,
          told: [],
          reboots: [],
          rebootsSkippable: false,
          waits: [],
          aboutMs: 0,
        },
      ],
      reboots: { atLeast: 6, atMost: 9 },
      unavailable: [
        {
          what: 'one of 3 kube-apiservers and one etcd member, while its node reboots',
          times: 6,
          aboutMsEach: 40_000,
        },
      ],
      warnings: [
        'Take a snapshot of etcd before you start.',
        'Control planes are rebooted one at a time; a PodDisruptionBudget that allows no disruption blocks their drain.',
      ],
      checks: {
        start: [
          'no other operation is in progress on this cluster',
          'every node is reachable and the node list is complete',
          'every machine in discovery has a Node',
          'the number of control planes is odd, if they are rebooted',
          'every node runs a supported Talos version',
          'the old and new CAs are valid',
          'every node matches the bundle',
          'every machine config can be rotated',
          'no node has a staged or trial config',
          'the STATE partition of every node is healthy',
          'etcd is healthy, with a leader, one voter per control plane and no alarms',
          'kube-apiserver is ready on every control plane',
          'every Node has reported Ready since its last boot',
          'no other control plane is cordoned',
          'the node clocks agree with this host',
          'a node that is rebooted can reach a time server and has no staged upgrade',
        ],
        change: [
          'every node is reachable and the node list is complete',
          'no config was changed outside Ichor',
          'the STATE partition of every node is healthy',
          'etcd is healthy, with a leader, one voter per control plane and no alarms',
          'kube-apiserver is ready on every control plane',
          'every Node has reported Ready since its last boot',
        ],
        reboot: [
          'every node is reachable and the node list is complete',
          'no config was changed outside Ichor',
          'the STATE partition of every node is healthy',
          'etcd is healthy, with a leader, one voter per control plane and no alarms',
          'kube-apiserver is ready on every control plane',
          'every Node has reported Ready since its last boot',
          'no other control plane is cordoned',
          'the number of control planes is odd, if they are rebooted',
          "every control plane holds the stage's etcd certificates",
          'a node that is rebooted can reach a time server and has no staged upgrade',
        ],
        stage: [
          'every node is reachable and the node list is complete',
          'no config was changed outside Ichor',
          'the STATE partition of every node is healthy',
          'etcd is healthy, with a leader, one voter per control plane and no alarms',
          'kube-apiserver is ready on every control plane',
          'every Node has reported Ready since its last boot',
          'every machine in discovery has a Node',
          'every control plane pod is Ready',
        ],
      },
      pointOfNoReturn: {
        stage: 'Issuing',
        why: 'certificates of the new etcd CA are already in use',
      },
      aboutMs: 387_000,
    });
  });

  it('updates control planes one at a time, then one canary worker, then the other workers five at a time', () => {
    const { stages } = plan(['talos'], { workers: 8 });

    expect(stages.find((stage) => stage.name === 'Issuing')?.told).toEqual([
      ['cp1'],
      ['cp2'],
      ['cp3'],
      ['w1'],
      ['w2', 'w3', 'w4', 'w5', 'w6'],
      ['w7', 'w8'],
    ]);
  });

  describe('in the Dropping stage', () => {
    const dropping = (targets: readonly CaTarget[]) =>
      plan(targets, { workers: 2 }).stages.find(({ name }) => name === 'Dropping');

    it('removes the old Kubernetes CA from workers before control planes, and the old Talos CA in the opposite order', () => {
      expect(dropping(['talos', 'kubernetes'])).toMatchObject({
        toldFirst: { titles: ['Kubernetes API CA'], machines: [['w1'], ['w2']] },
        told: [['cp1'], ['cp2'], ['cp3'], ['w1'], ['w2']],
      });
    });

    it('updates workers first if the Kubernetes CA is the only rotated CA that workers hold', () => {
      expect(dropping(['kubernetes', 'etcd'])).toMatchObject({ told: [['w1'], ['w2'], ['cp1'], ['cp2'], ['cp3']] });
      expect(dropping(['kubernetes', 'etcd'])).not.toHaveProperty('toldFirst');
    });

    it('has no workers-first step in a cluster without workers', () => {
      const { stages } = plan(['talos', 'kubernetes'], { workers: 0 });

      expect(stages.find(({ name }) => name === 'Dropping')).not.toHaveProperty('toldFirst');
      expect(stages.find(({ name }) => name === 'Dropping')?.told).toEqual([['cp1'], ['cp2'], ['cp3']]);
    });

    it('updates the kube-controller-manager leader last if kubelets will request new certificates', () => {
      const last = ({ stages }: ReturnType<typeof plan>) => stages.flatMap((stage) => [stage.last ?? []].flat());

      expect(last(plan(['etcd', 'kubernetes']))).toEqual(['the kube-controller-manager leader']);
      expect(dropping(['etcd', 'kubernetes'])).toHaveProperty('last');
      expect(last(plan(['talos', 'etcd']))).toEqual([]);
      expect(last(plan(['kubernetes'], { controlPlanes: 0, workers: 0 }))).toEqual([]);
    });

    it('updates control planes first if the Kubernetes CA is not rotated', () => {
      expect(dropping(['talos'])).toMatchObject({ told: [['cp1'], ['cp2'], ['cp3'], ['w1'], ['w2']] });
    });
  });

  it.each([
    [['talos'], { atLeast: 0, atMost: 0 }],
    [['kubernetes', 'kubernetes-aggregator'], { atLeast: 0, atMost: 0 }],
    [['etcd'], { atLeast: 6, atMost: 9 }],
    [ALL, { atLeast: 6, atMost: 9 }],
  ] as const)('has reboots only for the etcd CA (targets %j, reboots %j)', (targets, reboots) => {
    expect(plan(targets).reboots).toEqual(reboots);
  });

  it.each([
    [['talos', 'kubernetes'], true],
    [['etcd', 'kubernetes-aggregator'], false],
  ] as const)('has a hand-off only if the talosconfig or kubeconfig changes (targets %j: %s)', (targets, expected) => {
    expect(plan(targets).stages.some((stage) => stage.name === 'AwaitingCredentials')).toBe(expected);
  });

  it('gives no time estimate for the hand-off, which waits for the user', () => {
    const handOff = plan(['talos']).stages.find((stage) => stage.name === 'AwaitingCredentials');

    expect(handOff?.summary).toBe('hand-off: you take the new talosconfig and kubeconfig');
    expect(handOff).not.toHaveProperty('aboutMs');
  });

  it('lists the waits of each stage, using the given settle times', () => {
    const settings = { ...DEFAULT_SETTINGS, aggregatorSettleMs: 5_000, authenticationWatchMs: 10_000 };
    const { stages } = planOf(anObservation({ stage: 'Pending', targets: ALL }), settings);

    expect(stages.flatMap((stage) => stage.waits.map((wait) => `${stage.name}: ${wait}`))).toEqual([
      'Accepting: extension-apiserver-authentication holds the new aggregator CA, and extension API servers had 5 s to read it',
      'Issuing: the Secrets of talos.dev ServiceAccounts hold certificates of the new Talos CA',
      'Issuing: kube-root-ca.crt has the new CA in every namespace',
      'Issuing: workloads that started with the old root CA are restarted, according to the restart policy',
      'Finalizing: apid has restarted on every node that did not reboot, which ends old connections',
      'Finalizing: extension-apiserver-authentication holds only the new CAs, and every API server refuses the old ones (or, without a route to one, 10 s have passed)',
    ]);
  });

  it('estimates the duration of each stage from its control plane updates, worker batches and waits', () => {
    const about = (targets: readonly CaTarget[]) =>
      plan(targets, { workers: 7 }).stages.map(({ name, aboutMs }) => [name, aboutMs]);

    // Three control planes take 23 s each. Three worker batches (the canary, five, and one) take 5 s each.
    expect(about(['talos', 'kubernetes'])).toEqual([
      ['Pending', 0],
      ['Accepting', 84_000],
      ['AwaitingCredentials', undefined],
      ['Issuing', 84_000 + 20_000],
      // Workers get two applies here: for the Kubernetes CA before the control planes, and for the Talos CA after them.
      ['Dropping', 99_000],
      ['Finalizing', 30_000],
    ]);
    expect(about(['talos'])).toContainEqual(['Accepting', 24_000]);
  });

  it('uses measured durations for its estimates when they are available', () => {
    const observation = anObservation({ stage: 'Pending', targets: ['etcd'] });
    const measured = { rebootMs: 20_000, apiServerAwayMs: 12_000, applyMs: 1_000 };

    expect(planOf(observation, DEFAULT_SETTINGS, measured)).toMatchObject({
      aboutMs: 129_000,
      unavailable: [{ times: 6, aboutMsEach: 12_000 }],
    });
    // The API is unavailable for two thirds of a reboot, as on real nodes.
    expect(planOf(observation, DEFAULT_SETTINGS, { rebootMs: 90_000 }).unavailable).toMatchObject([
      { aboutMsEach: 60_000 },
    ]);
  });

  it('reports why the rotation cannot start, such as an even number of control planes', () => {
    expect(plan(['etcd'], { controlPlanes: 2 }).blocker).toEqual({
      reason: 'ClusterTransitioning',
      message: 'there are 2 control planes; expected an odd number',
    });
  });

  it('has no blocker on a healthy cluster, and no reboot checks if nothing reboots', () => {
    const { checks, ...rest } = plan(['talos']);

    expect(rest).not.toHaveProperty('blocker');
    expect(checks.reboot).toEqual([]);
  });

  it('marks the stages that are done', () => {
    const { stages, blocker } = planOf(anObservation({ stage: 'Issuing', targets: ['etcd'] }));

    expect(stages.filter((stage) => stage.done).map((stage) => stage.name)).toEqual(['Pending', 'Accepting']);
    expect(blocker).toBeUndefined();
  });

  it('does not report a failing preflight check once the rotation has started', () => {
    const except = { w1: { unknown: 'unreachable' } } as const;

    expect(planOf(anObservation({ stage: 'Issuing', targets: ['talos'], except }))).not.toHaveProperty('blocker');
  });

  it.each([
    [['talos'], 'Dropping', 'nodes no longer trust the old CAs'],
    [['kubernetes-aggregator'], 'Dropping', 'nodes no longer trust the old CAs'],
    [['talos', 'kubernetes'], 'Issuing', 'certificates of the new kubernetes CA are already in use'],
  ] as const)('for the targets %j has its point of no return at %s', (targets, stage, why) => {
    expect(plan(targets).pointOfNoReturn).toEqual({ stage, why });
  });

  it('survives a JSON round trip', () => {
    const whole = plan(ALL, { workers: 3 });

    expect(JSON.parse(JSON.stringify(whole))).toEqual(whole);
  });
});

describe('the downtime in the plan of a CA rotation', () => {
  it('is one kube-apiserver at a time, once per config change and once per reboot', () => {
    expect(plan(['kubernetes', 'etcd']).unavailable).toEqual([
      { what: 'one of 3 kube-apiservers, while it restarts', times: 9, aboutMsEach: 5_000 },
      {
        what: 'one of 3 kube-apiservers and one etcd member, while its node reboots',
        times: 6,
        aboutMsEach: 40_000,
      },
    ]);
  });

  it('has the same kube-apiserver restarts for the aggregator CA, with or without the Kubernetes CA', () => {
    expect(plan(['kubernetes-aggregator']).unavailable).toEqual([
      { what: 'one of 3 kube-apiservers, while it restarts', times: 9, aboutMsEach: 5_000 },
    ]);
    expect(plan(['kubernetes', 'kubernetes-aggregator']).unavailable).toEqual([
      { what: 'one of 3 kube-apiservers, while it restarts', times: 9, aboutMsEach: 5_000 },
    ]);
  });

  it('affects the whole Kubernetes API if there is a single control plane', () => {
    expect(plan(['kubernetes', 'etcd'], { controlPlanes: 1, workers: 0 }).unavailable).toEqual([
      { what: 'the Kubernetes API, while it restarts', times: 3, aboutMsEach: 5_000 },
      { what: 'the Kubernetes API and etcd, while the only control plane reboots', times: 2, aboutMsEach: 40_000 },
    ]);
  });

  it('is nothing for the Talos CA, which is swapped in place', () => {
    expect(plan(['talos']).unavailable).toEqual([]);
  });
});

describe('the warnings in a plan', () => {
  const cutOff =
    'A machine without a Node, such as a worker without Kubernetes, is not rotated, and loses access in Dropping.';

  it('say that machines without a Node cannot be detected if discovery does not list every known node', () => {
    const unlisted = {
      known: false,
      why: 'failed',
      message: 'discovery names 1 of the 4 machines in the list',
    } as const;

    expect(plan(['talos'], { unlisted }).warnings[0]).toBe(
      `Cannot check for machines without a Node: discovery names 1 of the 4 machines in the list. ${cutOff}`,
    );
    expect(plan(['etcd'], { unlisted }).warnings[0]).toBe('Take a snapshot of etcd before you start.');
  });

  it('name unreachable machines that have no Node', () => {
    const unlisted = {
      known: true,
      value: [
        { name: 'w8', address: '10.0.0.8', answers: true },
        { name: 'w9', address: '10.0.0.9, fd00::9', answers: false },
      ],
    } as const;

    expect(plan(['talos'], { unlisted }).warnings[0]).toBe(
      `Discovery lists unreachable machines that have no Node: w9 (10.0.0.9, fd00::9). Make sure that they no longer exist. ${cutOff}`,
    );
  });

  it('start with the downtime of a single control plane', () => {
    const alone = { controlPlanes: 1, workers: 0 };

    expect(plan(['etcd'], { ...alone, spec: { drain: 'Always' } }).warnings[0]).toBe(
      'cp1 is the only control plane: the Kubernetes API is unavailable while it reboots, and its drain evicts what runs on it.',
    );
    expect(plan(['kubernetes'], alone).warnings[0]).toBe(
      'cp1 is the only control plane: the Kubernetes API is unavailable while its kube-apiserver restarts.',
    );
    expect(plan(['talos'], alone).warnings.map((warning) => warning.split(' ').slice(0, 2).join(' '))).toEqual([
      'Every talosconfig',
      'The nodes',
      'Open Talos',
      'The Secrets',
    ]);
  });

  it.each([
    [['kubernetes'], ['Every kubeconfig from the old CA stops working in Issuing.']],
    [['talos', 'kubernetes'], ['Every talosconfig and kubeconfig from the old CAs stops working in Issuing.']],
    [['etcd'], []],
  ] as const)('say once when the old credentials stop working for %j', (targets, expected) => {
    expect(plan([...targets]).warnings.filter((text) => text.includes('stops working'))).toEqual(expected);
  });

  it('are given even if no control plane was found', () => {
    expect(plan(['etcd'], { controlPlanes: 0, workers: 2 }).warnings[0]).toBe(
      'Take a snapshot of etcd before you start.',
    );
  });

  it('describe the impact of each target', () => {
    const all = plan(ALL).warnings.join('\n');

    expect(all).toContain('Take a snapshot of etcd before you start.');
    expect(all).toContain('A pod that reads ca.crt only at startup');
    expect(all).toContain('Restart any extension API server that reads extension-apiserver-authentication');
    expect(all).toContain('The Secrets of talos.dev ServiceAccounts hold one CA');
  });

  it('name a CA that nodes trust besides the rotated CA, and that stays trusted', () => {
    const pki = { talosAccepted: [OLD.talos, print('eeee')] };

    expect(plan(['talos'], { pki }).warnings.at(-1)).toBe(
      'Besides the Talos API CA, nodes also trust eeeeeeeeeeeeeeee. The rotation does not remove that trust.',
    );
  });

  it('name every CA that nodes trust besides the rotated CA, even if a control plane is unreachable', () => {
    const pki = { talosAccepted: [OLD.talos, print('eeee'), print('dddd')] };

    expect(plan(['talos'], { pki, except: { cp1: { unknown: 'unreachable' } } }).warnings.at(-1)).toBe(
      'Besides the Talos API CA, nodes also trust eeeeeeeeeeeeeeee, dddddddddddddddd. The rotation does not remove that trust.',
    );
  });

  it('do not mistake the new CA of a running rotation for an unrelated trusted CA', () => {
    const pki = { talosAccepted: [OLD.talos, NEW.talos] };

    expect(planOf(anObservation({ stage: 'Accepting', targets: ['talos'], pki })).warnings.join()).not.toContain(
      'Besides',
    );
  });
});

describe('settleText, which describes a wait in the plan,', () => {
  it('throws for a wait that has no description', () => {
    const unnamed = () => undefined;

    expect(() => settleText(unnamed, DEFAULT_SETTINGS)).toThrow('the settle unnamed has no text');
  });
});
