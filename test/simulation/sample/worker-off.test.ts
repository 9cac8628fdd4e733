import { describe, expect, it } from 'vitest';
import type { OperationStage } from '../../../api/v1alpha1/index.ts';
import type { World } from '../../../internal/simulator/index.ts';
import type { SimMachine } from '../../../internal/simulator/machine.ts';
import { BRISK } from '../../../internal/simulator/timing.ts';
import { powerOff, powerOn, tryConfiguration } from '../../../internal/simulator/transitions.ts';
import { readEvidence } from '../../../internal/store/evidence.ts';
import { run, type Scenario } from '../harness/index.ts';
import { simulations } from '../one-world.ts';
import { createFaultPlan, createProcess, type SimStore } from '../ports/index.ts';
import { plain } from '../scenarios.ts';
import { aCluster, exited } from './cli-cluster.ts';

const simulate = simulations();
const EXCLUDED = { spec: { excludeNodes: ['w1'] } };

type Hook = (cluster: { world: World; store: SimStore; w1: SimMachine }) => void;
type Hooks = Partial<Record<OperationStage | 'start', Hook>>;

const off: Hook = ({ world, w1 }) => powerOff(world, w1, undefined);
const on: Hook = ({ world, w1 }) => powerOn(world, w1);
const briefly: Hook = ({ world, w1 }) => powerOff(world, w1, [90_000, 90_000]);

/** Rotates the Talos and Kubernetes CAs of a 1+2 cluster. Each hook runs once, when its stage begins. */
async function rotate(overrides: Partial<Scenario>, hooks: Hooks, livenessMs = 1_200_000) {
  const settings = { aggregatorSettleMs: 5_000, authenticationWatchMs: 5_000 };
  const scenario = { ...plain('1+2', ['talos', 'kubernetes']), timing: BRISK, settings, ...overrides };
  const pending = new Map(Object.entries(hooks));
  const result = await run(scenario, {
    mint: simulate.mint(),
    checkers: [],
    safetyMs: 0,
    livenessMs,
    async beside(world, store) {
      const poll = (): void => {
        const stage = store.operations.get('rotate')?.status.stage ?? 'start';
        pending.get(stage)?.({ world, store, w1: world.find('w1') as SimMachine });
        pending.delete(stage);
        if (pending.size > 0) world.clock.schedule(100, poll);
      };
      poll();
    },
  });
  const { world, operation } = result;
  const issuer = world.find('cp1')?.taken.talos.issuing?.fingerprint;
  const current = world
    .machines()
    .filter(({ view }) => view.talos.issuing?.fingerprint === issuer && view.talos.accepted.length === 0);
  const { reason, message, stage, caRotation } = operation?.status ?? {};
  return {
    ...result,
    reason,
    message,
    stage,
    leftOut: caRotation?.leftOutNodes,
    current: current.map(({ name }) => name),
  };
}

describe('a worker that is off', () => {
  it('does not stop the rotation of CAs that only control planes hold', async () => {
    // Turn off draining. The simulator does not move pods off a dead node, so their PodDisruptionBudget would block it.
    const result = await rotate(
      { targets: ['etcd', 'kubernetes-aggregator'], spec: { drain: 'Never' } },
      { start: off },
    );

    expect(result, result.message).toMatchObject({ end: 'done', leftOut: undefined });
  });

  it.each([
    [undefined, 'MachineUnknown', 'w1'],
    [['w1', 'cp1'], 'InvalidExclusion', 'cp1 is a control plane'],
    [['w01'], 'InvalidExclusion', 'cannot exclude w01'],
  ])(
    'keeps a rotation that involves workers in Pending if excludeNodes is missing or invalid: %j',
    async (excludeNodes, reason, text) => {
      const result = await rotate({ spec: { excludeNodes } }, { start: off }, 30_000);

      expect(result).toMatchObject({ stage: 'Pending', reason, message: expect.stringContaining(text) });
    },
  );

  it('is excluded on request, and the result and the evidence say how to bring it back', async () => {
    const { world, store, ...result } = await rotate(
      { spec: { ...EXCLUDED.spec, restartWorkloads: 'System' } },
      { start: off },
    );
    const documents = store.open(createProcess('reader'), createFaultPlan(world, []));
    const note = expect.stringMatching(/w1 was left out.* at its console/);

    expect(result).toMatchObject({ end: 'done', leftOut: ['w1'], current: ['cp1', 'w2'], message: note });
    const proxies = world.kubernetes.workloads.pods.filter(({ owner }) => owner === 'DaemonSet');
    expect(proxies.filter(({ template }) => template === undefined).map(({ node }) => node)).toEqual(['w1']);
    expect((await readEvidence(documents, 'rotate'))?.gaps).toContainEqual(note);
  });

  it('can be excluded after it has blocked the rotation', async () => {
    let blocked: unknown;
    const result = await rotate(
      {},
      {
        Issuing(cluster) {
          off(cluster);
          cluster.world.clock.schedule(240_000, () =>
            cluster.store.edit('rotate', (operation) => {
              blocked = operation.status.phase;
              return { ...operation, spec: { ...operation.spec, ...EXCLUDED.spec } };
            }),
          );
        },
      },
    );

    expect(blocked).toBe('Paused');
    expect(result).toMatchObject({ end: 'done', leftOut: ['w1'], current: ['cp1', 'w2'] });
  });

  it.each([
    ['before the switch', { start: off, AwaitingCredentials: on }],
    ['after the switch, with both CAs', { AwaitingCredentials: off, Dropping: on }],
    ['at once', {}],
    ['from a short outage just after its last change', { Finalizing: briefly }],
  ])('is brought up to date if it returns %s', async (_when, hooks) => {
    const result = await rotate(EXCLUDED, hooks);

    expect(result).toMatchObject({ end: 'done', leftOut: undefined, current: ['cp1', 'w1', 'w2'] });
    expect(result.message).not.toContain('left out');
  });
});

describe('an excluded worker that is up', () => {
  it.each<[string, Hook]>([
    ['has a failed disk', ({ w1 }) => Object.assign(w1.hardware, { hidesState: true, stateError: 'I/O error' })],
    ['runs a trial config', ({ world, w1 }) => tryConfiguration(world, w1, `# trial\n${w1.config}`, 3_600_000)],
  ])('is left unchanged and does not block the rotation, even if it %s', async (_what, start) => {
    const result = await rotate({ ...EXCLUDED, targets: ['talos'] }, { start });

    expect(result).toMatchObject({ end: 'done', leftOut: ['w1'], current: ['cp1', 'w2'] });
  });
});

it('the plan, summary, status and report of a leak response all name an excluded worker', async () => {
  const { world, ichor } = await aCluster(1, { workers: 2 });
  powerOff(world, world.find('w1') as SimMachine, undefined);
  const command = 'cluster rotate --only etcd-encryption,talos-token,bootstrap-token --compromised';
  const steps = /w1 was left out.* at its console/;

  expect((await ichor(`${command} --yes`)).stderr).toContain('--exclude-node');
  expect(exited(await ichor(`${command} --exclude-node w1 --dry-run`))).toMatch(/Excluded: w1.*without a Talos API/s);
  expect(exited(await ichor(`${command} --exclude-node w1 --yes --follow`))).toMatch(steps);
  expect(exited(await ichor('cluster status'))).toMatch(steps);
  expect(exited(await ichor('operation report'))).toMatch(steps);
});

it.each(['', ' --compromised'])('asks to correct a mistyped worker, not to rotate fewer secrets%s', async (leak) => {
  const { ichor } = await aCluster(1, { workers: 1 });
  const command = `cluster rotate --only etcd-encryption,talos-token --exclude-node w01${leak}`;

  const { blocked } = JSON.parse(exited(await ichor(`${command} --dry-run -o json`), 'refused'));
  const result = await ichor(`${command} --yes`);

  expect(blocked.possible).toEqual(['etcd-encryption']);
  exited(result, 'refused');
  const said = result.stderr.replaceAll(/\s+/g, ' ');
  expect(said).toMatch(/cannot exclude w01.*as kubectl get nodes shows them/);
  expect(said).not.toContain('other secrets');
});
