import { describe, expect, it } from 'vitest';
import { JOIN_TARGETS, TARGETS } from '../../../api/v1alpha1/index.ts';
import { createMint } from '../../../internal/simulator/index.ts';
import { checkersFor, run } from '../harness/index.ts';
import { rotation } from '../rotation-scenarios.ts';
import { failuresOf } from '../verdict.ts';

const mint = await createMint(2);

async function rotate(scenario) {
  const result = await run(scenario, { mint, checkers: checkersFor(scenario) });
  expect(failuresOf(scenario, result)).toEqual([]);
  return result;
}

describe('workloads in a combined rotation', () => {
  it.each([
    [TARGETS, false, 'Rewriting'],
    [TARGETS, true, 'Issuing'],
    [['kubernetes'], true, 'Issuing'],
  ])('restart in Accepting and once more (targets %j, compromised: %s, in %s)', async (targets, compromised, stage) => {
    const { store } = await rotate(rotation('1+1', targets, { compromised, restartWorkloads: 'Rolling' }));

    const restarts = store.audit.filter(({ effect, phase }) => effect === 'restart-workload' && phase === 'before');
    // DNS runs on the control plane, so the reboot for the etcd CA has already given it the new Kubernetes CA.
    const first = targets.includes('etcd') ? 2 : 3;
    expect(restarts.map((each) => each.stage)).toEqual([...Array(first).fill('Accepting'), ...Array(3).fill(stage)]);
  });

  it('have every pod with an old token evicted if a rollout is not possible', async () => {
    const scenario = rotation('1+1', ['kubernetes', 'service-account'], { restartWorkloads: 'Rolling' });
    async function beside(world) {
      const { workloads } = world.kubernetes;
      Object.assign(
        workloads.deployments.find(({ name }) => name === 'web'),
        { hostPort: true },
      );
    }

    const result = await run(scenario, { mint, checkers: checkersFor(scenario), beside });

    expect(failuresOf(scenario, result)).toEqual([]);
    const evictions = result.store.audit.filter(({ phase, message }) => phase === 'before' && /evicts/.test(message));
    expect(
      evictions.map(({ stage, message }) => `${stage} ${/old (root CA|service-account key)/.exec(message)?.[1]}`),
    ).toEqual([
      ...Array(2).fill('Accepting root CA'),
      'Rewriting service-account key',
      expect.not.stringContaining('root CA'),
    ]);
    expect(evictions.at(-1).stage).toBe('Rewriting');
  });
});

describe('the only control plane', () => {
  it('gets the new encryption key again after a config revert, although no Node is Ready without the key', async () => {
    const happenings = [
      { at: 20_000, what: 'pause', forMs: 90_000 },
      { at: 30_000, what: 'revert', machine: 'cp1', steps: 9 },
    ];
    const { helped, world } = await rotate({
      ...rotation('1+1', ['etcd-encryption', 'service-account', 'talos-token']),
      happenings,
    });

    expect(helped).toBeUndefined();
    expect(world.lines.filter(({ what }) => /"position":"Add"/.test(what))).toHaveLength(2);
  });
});

describe('an aborted combined rotation', () => {
  it('does not wait for an API server restart if Ichor crashed before sending the config that would cause one', async () => {
    const scenario = rotation('3+0', ['kubernetes', 'etcd-encryption']);
    const { calls } = await run({ ...scenario, happenings: [{ at: 30_000, what: 'delete' }] }, { mint, checkers: [] });
    const faults = [{ at: calls.indexOf('ApplyConfiguration cp2'), outcome: 'crash-before' }];

    expect((await rotate({ ...scenario, faults, happenings: [{ at: 30_000, what: 'delete' }] })).end).toBe('gone');
  });

  it('keeps the new join secrets once one control plane has them, and rolls back the other secrets', async () => {
    const scenario = rotation('3+1', ['talos', 'etcd-encryption', ...JOIN_TARGETS], { compromised: true });
    const { end, store, world } = await rotate({ ...scenario, happenings: [{ at: 2_000, what: 'delete' }] });

    const { talos, trustdToken } = store.document.bundle;
    expect(end).toBe('gone');
    expect(trustdToken.equals(world.bundle.trustdToken)).toBe(false);
    expect(talos.certificate.fingerprint).toBe(world.bundle.talos.certificate.fingerprint);
  });
});
