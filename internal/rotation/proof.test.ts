import { describe, expect, it } from 'vitest';
import type { CaTarget } from '../../api/v1alpha1/index.ts';
import type { MachineOptions, Stands } from '../../test/builders/machine.ts';
import { ago, anObservation, type ObservationOptions, wasTold, withoutSubject } from '../../test/builders/rotation.ts';
import { material, print } from '../../test/builders/rotation-material.ts';
import { TARGETS } from './ca/targets/index.ts';
import { isKnown } from './context.ts';
import { decide } from './decide.ts';
import { foundInstead, unproved } from './proof.ts';
import { contextOf } from './tracks.ts';

type Stage = 'Accepting' | 'Issuing' | 'Dropping';

/** Why the named node fails verification, if it does. */
function ask(name: string, options: ObservationOptions) {
  const context = contextOf(anObservation(options));
  const machine = context.observation.machines.find((each) => each.name === name);
  if (machine?.talos.known !== true) throw new Error(`${name} is known`);
  return unproved(context, { ...machine, talos: machine.talos });
}

const BEFORE: Readonly<Record<Stage, Stands>> = { Accepting: 'Before', Issuing: 'Accepting', Dropping: 'Issuing' };

describe('verifying a node that still uses the CAs of the previous stage', () => {
  const found: [CaTarget, Stage, 'cp1' | 'w1', string][] = [
    ['talos', 'Accepting', 'cp1', 'apid accepts a01da01da01da01d; expected a01da01da01da01d and afafafafafafafaf'],
    ['talos', 'Accepting', 'w1', 'apid accepts a01da01da01da01d; expected a01da01da01da01d and afafafafafafafaf'],
    ['talos', 'Issuing', 'cp1', 'the Talos API is issued by a01da01da01da01d; expected afafafafafafafaf'],
    ['talos', 'Issuing', 'w1', "apid's certificate is issued by a01da01da01da01d; expected afafafafafafafaf"],
    ['talos', 'Dropping', 'cp1', 'apid accepts a01da01da01da01d, afafafafafafafaf; expected only afafafafafafafaf'],
    ['talos', 'Dropping', 'w1', 'apid accepts a01da01da01da01d, afafafafafafafaf; expected only afafafafafafafaf'],
    [
      'kubernetes',
      'Accepting',
      'cp1',
      'kube-apiserver accepts b01db01db01db01d; expected b01db01db01db01d and bfbfbfbfbfbfbfbf',
    ],
    [
      'kubernetes',
      'Accepting',
      'w1',
      'the kubelet accepts b01db01db01db01d; expected b01db01db01db01d and bfbfbfbfbfbfbfbf',
    ],
    ['kubernetes', 'Issuing', 'cp1', 'the Kubernetes API is issued by b01db01db01db01d; expected bfbfbfbfbfbfbfbf'],
    [
      'kubernetes',
      'Dropping',
      'cp1',
      'kube-apiserver accepts b01db01db01db01d, bfbfbfbfbfbfbfbf; expected only bfbfbfbfbfbfbfbf',
    ],
    [
      'kubernetes',
      'Dropping',
      'w1',
      'the kubelet accepts b01db01db01db01d, bfbfbfbfbfbfbfbf; expected only bfbfbfbfbfbfbfbf',
    ],
    [
      'etcd',
      'Accepting',
      'cp1',
      "etcd's trust file holds c01dc01dc01dc01d; expected c01dc01dc01dc01d, cfcfcfcfcfcfcfcf in this order",
    ],
    [
      'etcd',
      'Issuing',
      'cp1',
      "etcd's trust file holds c01dc01dc01dc01d, cfcfcfcfcfcfcfcf; expected cfcfcfcfcfcfcfcf, c01dc01dc01dc01d in this order",
    ],
    [
      'etcd',
      'Dropping',
      'cp1',
      "etcd's trust file holds cfcfcfcfcfcfcfcf, c01dc01dc01dc01d; expected cfcfcfcfcfcfcfcf in this order",
    ],
    [
      'kubernetes-aggregator',
      'Accepting',
      'cp1',
      'the aggregation layer accepts d01dd01dd01dd01d; expected d01dd01dd01dd01d and dfdfdfdfdfdfdfdf',
    ],
    [
      'kubernetes-aggregator',
      'Issuing',
      'cp1',
      'the aggregation layer is issued by d01dd01dd01dd01d; expected dfdfdfdfdfdfdfdf',
    ],
    [
      'kubernetes-aggregator',
      'Dropping',
      'cp1',
      'the aggregation layer accepts d01dd01dd01dd01d, dfdfdfdfdfdfdfdf; expected only dfdfdfdfdfdfdfdf',
    ],
  ];

  it.each(found)('reports the found and expected CAs (%s CA, stage %s, node %s)', (target, stage, name, message) => {
    const except: Record<string, MachineOptions> = { [name]: { runs: BEFORE[stage] } };

    expect(ask(name, { stage, targets: [target], except })).toEqual({
      reason: 'ProvingMachine',
      message: `${name}: ${message}`,
      machines: [name],
    });
  });
});

describe('a node that runs the config of the current stage', () => {
  const all = ['talos', 'kubernetes', 'etcd', 'kubernetes-aggregator'] as const;

  it.each(['Accepting', 'AwaitingCredentials', 'Issuing', 'Dropping', 'Finalizing'] as const)(
    'passes verification in stage %s',
    (stage) => {
      expect(ask('cp1', { stage, targets: all })).toBeUndefined();
      expect(ask('w1', { stage, targets: all })).toBeUndefined();
    },
  );

  it.each([
    ['Accepting', [print('a01d')], 'a01da01da01da01d; expected a01da01da01da01d and afafafafafafafaf'],
    ['Issuing', [print('a01d')], 'a01da01da01da01d; expected a01da01da01da01d and afafafafafafafaf'],
    ['Dropping', [print('a01d'), print('afaf')], 'a01da01da01da01d, afafafafafafafaf; expected only afafafafafafafaf'],
  ] as const)(
    'fails verification in %s if apid got the expected CAs from trustd, but the node has not loaded them itself',
    (stage, talosRootAccepted, found) => {
      const except = { w1: { pki: { talosRootAccepted } } };

      expect(ask('w1', { stage, targets: ['talos'], except })?.message).toBe(
        `w1: the Talos root (OSRootSecrets) accepts ${found}`,
      );
    },
  );

  it('passes verification if it also trusts a CA that the user added', () => {
    const accepted = [print('a01d'), print('eeee'), print('afaf')];
    const pki = { talosAccepted: accepted, talosRootAccepted: accepted };

    expect(ask('cp1', { targets: ['talos'], except: { cp1: { pki } } })).toBeUndefined();
  });

  it.each([
    ['Accepting', 'Issuing'],
    ['Accepting', 'Dropping'],
    ['Issuing', 'Dropping'],
  ] as const)('passes verification in %s even with the config of a later stage (%s)', (stage, stands) => {
    expect(ask('cp1', { stage, targets: all, except: { cp1: { stands } } })).toBeUndefined();
    expect(ask('w1', { stage, targets: all, except: { w1: { stands } } })).toBeUndefined();
  });
});

describe('a kubelet that is not healthy yet', () => {
  it.each([
    { running: false, healthy: false },
    { running: true, healthy: false },
  ])('fails the verification of its node (%j)', (kubelet) => {
    expect(ask('w1', { except: { w1: { talos: { kubelet } } } })).toEqual({
      reason: 'ProvingMachine',
      message: 'w1: its kubelet is not running and healthy',
      machines: ['w1'],
    });
  });
});

describe('when a node is verified after a config apply, its kubelet', () => {
  const before = { bootID: 'boot-1', kubeletStartedAt: '2026-11-05T11:00:00.000Z' };
  const startedAt = (at: number | undefined) => ({
    except: {
      w1: { talos: { kubelet: { running: true, healthy: true, ...(at !== undefined && { startedAt: at }) } } },
    },
  });
  const elevenOClock = Date.UTC(2026, 10, 5, 11);

  it('must have restarted, because it reads its CAs only at startup', () => {
    const status = { applied: [wasTold('w1', 'Accepting', before)] };

    expect(ask('w1', { ...startedAt(elevenOClock), status })).toEqual({
      reason: 'ProvingMachine',
      message: 'w1: its kubelet is still the one that started at 2026-11-05T11:00:00.000Z; expected a new one',
      machines: ['w1'],
    });
    expect(ask('w1', { ...startedAt(elevenOClock + 1), status })).toBeUndefined();
  });

  it('counts as restarted after a reboot, whatever its start time', () => {
    const status = { applied: [wasTold('w1', 'Accepting', { ...before, bootID: 'boot-0' })] };

    expect(ask('w1', { ...startedAt(elevenOClock), status })).toBeUndefined();
  });

  it('needs no new start time if no restart is expected, or if the start time is unknown', () => {
    const status = { applied: [wasTold('w1', 'Accepting', { bootID: 'boot-1' })] };

    expect(ask('w1', { ...startedAt(elevenOClock), status })).toBeUndefined();
    expect(
      ask('w1', { ...startedAt(undefined), status: { applied: [wasTold('w1', 'Accepting', before)] } }),
    ).toBeUndefined();
  });
});

describe('when a control plane is verified after a config apply, its kube-apiserver', () => {
  const inThisBoot = wasTold('cp1', 'Accepting', { bootID: 'boot-1', apiServerInstance: 'container-1-of-before' });

  it('must be a new container if the Kubernetes CA changed', () => {
    const except = { cp1: { instance: 'container-1-of-before' } };

    expect(withoutSubject(ask('cp1', { targets: ['kubernetes'], except, status: { applied: [inThisBoot] } }))).toEqual({
      reason: 'ProvingMachine',
      message: 'cp1: its kube-apiserver is still container container-1-; expected a new one',
      machines: ['cp1'],
    });
  });

  it('must not run beside the old container, which answers on the port until it exits', () => {
    const expected = {
      reason: 'ProvingMachine',
      message: 'cp1: its previous kube-apiserver (container container-1-) is still running beside the new one',
      machines: ['cp1'],
    };
    for (const instance of [
      ['container-2', 'container-1-of-before'],
      ['container-1-of-before', 'container-2'],
    ]) {
      const except = { cp1: { instance } };
      expect(
        withoutSubject(ask('cp1', { targets: ['kubernetes'], except, status: { applied: [inThisBoot] } })),
      ).toEqual(expected);
    }
  });

  it('must be running', () => {
    const except = { cp1: { instance: undefined } };

    expect(
      withoutSubject(ask('cp1', { targets: ['kubernetes-aggregator'], except, status: { applied: [inThisBoot] } })),
    ).toEqual({
      reason: 'ProvingMachine',
      message: 'cp1: its kube-apiserver is not running',
      machines: ['cp1'],
    });
  });

  it('must answer /readyz on its own node after the restart', () => {
    const except = { cp1: { apiServer: 'failing: etcd' } };

    expect(withoutSubject(ask('cp1', { targets: ['kubernetes'], except, status: { applied: [inThisBoot] } }))).toEqual({
      reason: 'ProvingMachine',
      message: 'cp1: its kube-apiserver does not answer /readyz: failing: etcd',
      machines: ['cp1'],
    });
  });

  it('passes when it is a new container and ready', () => {
    expect(ask('cp1', { targets: ['kubernetes'], status: { applied: [inThisBoot] } })).toBeUndefined();
  });

  it('may be the same container as before the apply if only the Talos and etcd CAs changed', () => {
    const except = { cp1: { instance: 'container-1-of-before' } };

    expect(ask('cp1', { targets: ['talos', 'etcd'], except, status: { applied: [inThisBoot] } })).toBeUndefined();
  });

  it('may have the same container ID as before the apply if the node has rebooted', () => {
    const applied = [wasTold('cp1', 'Accepting', { bootID: 'boot-0', apiServerInstance: 'container-1' })];

    expect(ask('cp1', { targets: ['kubernetes'], status: { applied } })).toBeUndefined();
  });

  it('is only checked for readiness if no container ID was recorded before the apply', () => {
    const { apiServerInstance: _none, ...without } = inThisBoot;

    expect(ask('cp1', { targets: ['kubernetes'], status: { applied: [without] } })).toBeUndefined();
  });

  it('may have the container ID that was recorded before the apply of an earlier stage', () => {
    const applied = [wasTold('cp1', 'Accepting', { bootID: 'boot-1', apiServerInstance: 'container-1' })];

    expect(ask('cp1', { stage: 'Issuing', targets: ['kubernetes'], status: { applied } })).toBeUndefined();
  });

  it('must differ in Finalizing from the container that ran before the Dropping config was applied', () => {
    const applied = [wasTold('cp1', 'Dropping', { bootID: 'boot-1', apiServerInstance: 'container-1' })];

    expect(ask('cp1', { stage: 'Finalizing', targets: ['kubernetes'], status: { applied } })?.message).toBe(
      'cp1: its kube-apiserver is still container container-1; expected a new one',
    );
  });
});

describe('a kube-apiserver whose readiness is unknown', () => {
  const [cp1] = anObservation({ targets: ['kubernetes'] }).machines;
  if (cp1?.talos.known !== true) throw new Error('cp1 is known');
  const { apiServer: _reading, ...notAsked } = { ...cp1, talos: cp1.talos };
  const context = contextOf(anObservation({ targets: ['kubernetes'] }));

  it('fails verification if /readyz was not queried', () => {
    expect(unproved(context, notAsked)?.message).toBe('cp1: its kube-apiserver does not answer /readyz: not asked');
  });

  it('fails verification if it is unreachable', () => {
    const apiServer = { known: false, why: 'unreachable', message: 'connection refused' } as const;

    expect(unproved(context, { ...notAsked, apiServer })?.message).toBe(
      'cp1: its kube-apiserver does not answer /readyz: connection refused',
    );
  });
});

describe('a control plane whose containers were not read', () => {
  it('fails verification if its kube-apiserver was expected to restart', () => {
    const applied = [wasTold('cp1', 'Accepting', { bootID: 'boot-1' })];
    const observation = anObservation({ targets: ['kubernetes'], status: { applied } });
    const [cp1] = observation.machines;
    if (cp1?.talos.known !== true) throw new Error('cp1 is known');
    const { apiServers: _unread, ...value } = cp1.talos.value;

    expect(unproved(contextOf(observation), { ...cp1, talos: { known: true, value } })?.message).toBe(
      'cp1: its kube-apiserver is not running',
    );
  });
});

describe("foundInstead, which describes how a node's CAs differ from those of the current stage,", () => {
  const found = (stage: 'Pending' | 'Issuing', options: ObservationOptions) => {
    const store = { material: material(['talos']) };
    const context = contextOf(anObservation({ stage, targets: ['talos'], store, ...options }));
    const machine = context.observation.machines.find(isKnown);
    if (machine === undefined) throw new Error('no machine answers');
    return foundInstead(context, machine, TARGETS.talos);
  };

  it('reports the found and the expected CA for a node that is one stage behind', () => {
    expect(found('Issuing', { stands: 'Accepting' })).toBe(
      'the Talos API is issued by a01da01da01da01d; expected afafafafafafafaf',
    );
  });

  it('reports no mismatch in the Pending stage', () => {
    expect(found('Pending', {})).toBeUndefined();
  });
});

describe('a node that keeps failing verification', () => {
  const except = { cp2: { instance: 'container-0' } } as const;
  const told = (seconds: number) => [
    wasTold('cp2', 'Accepting', { bootID: 'boot-1', apiServerInstance: 'container-0', appliedAt: ago(seconds) }),
  ];

  it('makes the rotation wait for three minutes after the config was applied', () => {
    expect(decide(anObservation({ except, status: { applied: told(179) } }))).toMatchObject({
      kind: 'wait',
      reason: 'ProvingMachine',
      message: 'cp2: its kube-apiserver is still container container-0; expected a new one',
      recheckAfterMs: 500,
      watch: ['cp2'],
    });
  });

  it('blocks the rotation after three minutes', () => {
    expect(withoutSubject(decide(anObservation({ except, status: { applied: told(180) } })))).toEqual({
      kind: 'blocked',
      reason: 'ProvingMachine',
      message: 'cp2: its kube-apiserver is still container container-0; expected a new one',
      recheckAfterMs: 30_000,
    });
  });
});

describe('a node whose saved config differs from the running one', () => {
  it('fails verification, because a reboot would revert the running config', () => {
    const talos = { configDigest: 'runs', keptDigest: 'keeps' };

    expect(ask('cp1', { targets: ['etcd'], except: { cp1: { talos } } })).toEqual({
      reason: 'ProvingMachine',
      message: 'cp1: its running config is not saved to disk',
      machines: ['cp1'],
    });
  });

  it('passes verification once the two configs match', () => {
    const talos = { configDigest: 'same', keptDigest: 'same' };

    expect(ask('cp1', { targets: ['etcd'], except: { cp1: { talos } } })).toBeUndefined();
  });
});
