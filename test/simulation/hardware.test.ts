import { describe, expect, it } from 'vitest';
import type { Hardware } from '../../internal/simulator/hardware.ts';
import type { SimMachine } from '../../internal/simulator/machine.ts';
import { BRISK } from '../../internal/simulator/timing.ts';
import { beginReboot, storeConfiguration, tryConfiguration } from '../../internal/simulator/transitions.ts';
import type { World } from '../../internal/simulator/world.ts';
import { CHECKERS, run, type Scenario } from './harness/index.ts';
import { simulations } from './one-world.ts';
import type { SimStore } from './ports/store.ts';
import { plain } from './scenarios.ts';
import { failuresOf } from './verdict.ts';

const simulate = simulations();
const MINUTE = 60_000;
const TRIAL = '# only a trial\n';
const TALOS: Scenario = { ...plain('1+1', ['talos']), timing: BRISK };
const ETCD: Scenario = { ...plain('1+0', ['etcd']), timing: BRISK };

interface Cluster {
  world: World;
  store: SimStore;
  node(name: string): SimMachine;
}

/**
 * Rotates a cluster whose machines have booted from disk and do not expose their STATE partition. Gives up after
 * `limitMs`.
 */
async function onMetal(scenario: Scenario, hardware: Hardware, prepare?: (cluster: Cluster) => void, limitMs?: number) {
  const result = await run(scenario, {
    mint: simulate.mint(),
    // Skip the invariant checks if `prepare` edits the cluster, because they do not expect such edits.
    checkers: prepare === undefined ? CHECKERS : [],
    ...(limitMs !== undefined && { safetyMs: 0, livenessMs: limitMs }),
    async beside(world, store) {
      for (const machine of world.machines()) {
        machine.boot += 1;
        Object.assign(machine.hardware, { hidesState: true, ...structuredClone(hardware) });
      }
      prepare?.({ world, store, node: (name) => world.find(name) as SimMachine });
    },
  });
  const { reason, message, stage, history = [] } = result.operation?.status ?? {};
  const reboots = result.calls.filter((call) => call.startsWith('Reboot')).length;
  return { ...result, reason, message, stage, reboots, reasons: history.map((each) => each.reason) };
}

/** Runs `act` once, as soon as the condition holds. */
function when(world: World, condition: () => boolean, act: () => void): void {
  if (condition()) act();
  else world.clock.schedule(200, () => when(world, condition, act));
}

describe('nodes whose STATE partition cannot be read through the Talos API', () => {
  it('complete a rotation of all four CAs, including its applies and reboots', async () => {
    const scenario = { ...TALOS, targets: ['talos', 'kubernetes', 'etcd', 'kubernetes-aggregator'] } as const;
    const result = await onMetal(scenario, { timeServers: { 'ntp.down': false, 'ntp.up': true } });

    expect(failuresOf(scenario, result)).toEqual([]);
    expect(result.reboots).toBe(2);
  });

  it('keep a rotation from starting during a trial config, until the user applies a config again', async () => {
    let seen: unknown;
    const result = await onMetal(TALOS, {}, ({ world, store, node }) => {
      const w1 = node('w1');
      tryConfiguration(world, w1, TRIAL + w1.config, MINUTE);
      world.clock.schedule(2 * MINUTE, () => {
        seen = [w1.config.includes(TRIAL), store.operations.get('rotate')?.status];
        storeConfiguration(world, w1, w1.config, { staged: false });
      });
    });

    const message = expect.stringContaining('w1 may be running a trial config');
    expect(seen).toMatchObject([false, { stage: 'Pending', reason: 'ForeignConfiguration', message }]);
    expect(result.end).toBe('done');
    expect(result.world.find('w1')?.persistent).not.toContain(TRIAL);
  });

  it.each(['goes on', 'is aborted'])(
    'do not have a trial config, applied by a user after a reboot, made permanent by a rotation that %s',
    async (how) => {
      const result = await onMetal(
        { ...TALOS, happenings: how === 'is aborted' ? [{ what: 'delete', at: 1.5 * MINUTE }] : [] },
        {},
        ({ world, node }) => {
          const w1 = node('w1');
          const { bootId } = w1;
          when(
            world,
            () => w1.config !== w1.born,
            () => beginReboot(world, w1),
          );
          when(
            world,
            () => w1.bootId !== bootId,
            () => tryConfiguration(world, w1, TRIAL + w1.config, 3 * MINUTE),
          );
        },
        4 * MINUTE,
      );
      const w1 = result.world.find('w1');

      expect(result.message).toContain('w1 may be running a trial config');
      expect([w1?.config, w1?.persistent].join()).not.toContain(TRIAL);
    },
  );

  it('are not changed by a rotation while the STATE volume reports a failure', async () => {
    const fail = ({ node }: Cluster) => Object.assign(node('w1').hardware, { stateError: 'input/output error' });
    const result = await onMetal(TALOS, {}, fail, MINUTE);

    expect(result).toMatchObject({ calls: ['store status'], stage: 'Pending', reason: 'StateUnhealthy' });
    expect(result.message).toBe('w1 cannot save its config: the STATE volume has failed: input/output error');
  });
});

describe('a rotation that reboots nodes', () => {
  it.each([
    [{ stagedVersion: '1.15.0' }, 'UpgradeStaged', 'installer:v1.15.0'],
    [{ timeServers: { 'ntp.down': false } }, 'TimeServerUnreachable', 'ntp.down: i/o timeout'],
  ])('stays in Pending if a node is unsafe to reboot: %j', async (hardware, reason, text) => {
    const result = await onMetal(ETCD, hardware, undefined, MINUTE);

    expect(result).toMatchObject({
      calls: ['store status'],
      stage: 'Pending',
      reason,
      message: expect.stringContaining(text),
    });
    expect((await onMetal(TALOS, hardware)).end).toBe('done');
  });

  it('waits while the time server is unreachable in mid-rotation', async () => {
    const result = await onMetal(
      { ...ETCD, targets: ['talos', 'kubernetes', 'etcd'] },
      { timeServers: { ntp: true } },
      ({ world, store, node }) => {
        const { hardware } = node('cp1');
        const isIn = (stage: string) => () => store.operations.get('rotate')?.status.stage === stage;
        when(world, isIn('AwaitingCredentials'), () => {
          hardware.timeServers = { ntp: false };
          world.clock.schedule(10 * MINUTE, () => Object.assign(hardware, { timeServers: { ntp: true } }));
        });
      },
    );

    expect(result).toMatchObject({ end: 'done', reboots: 2 });
    expect(result.reasons).toContain('TimeServerUnreachable');
  });

  it('reboots through the firmware if the user requests that', async () => {
    const result = await onMetal({ ...ETCD, spec: { rebootMode: 'PowerCycle' } }, { hangsAfterKexec: true });

    expect(result).toMatchObject({ end: 'done', reboots: 2 });
    expect((await onMetal(ETCD, { hangsAfterKexec: true }, undefined, 2 * MINUTE)).reason).toBe('RebootingEtcd');
  });

  it('is not blocked by a node that takes ten minutes to reboot and returns with a wrong clock', async () => {
    const phases = new Set<unknown>();
    const scenario: Scenario = { ...ETCD, timing: { ...BRISK, boot: [10 * MINUTE, 10 * MINUTE] } };
    const result = await onMetal(scenario, {}, ({ world, store, node }) => {
      const cp1 = node('cp1');
      when(
        world,
        () => !cp1.isUp,
        () => Object.assign(cp1.hardware, { wrongClockMs: 2 * MINUTE }),
      );
      when(
        world,
        () => phases.add(store.operations.get('rotate')?.status.phase).has('Completed'),
        () => undefined,
      );
    });

    expect(result).toMatchObject({ end: 'done', reboots: 2 });
    expect(phases).not.toContain('Paused');
  });
});
