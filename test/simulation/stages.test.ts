import { beforeAll, describe, expect, it } from 'vitest';
import { CA_TARGETS } from '../../api/v1alpha1/index.ts';
import { WORLD_START } from '../../internal/simulator/index.ts';
import { simulations } from './one-world.ts';
import { brisk } from './scenarios.ts';
import { failuresOf } from './verdict.ts';

const BASE = brisk('3+2', CA_TARGETS);
const IN_PROGRESS = ['Accepting', 'Issuing', 'Dropping'];

describe('a rotation of four CAs', () => {
  const simulate = simulations();
  let audit = [];
  beforeAll(async () => {
    ({ audit } = (await simulate(BASE)).store);
  });

  const elapsed = ({ time }) => Date.parse(time) - WORLD_START;
  const isApply = ({ effect, phase }) => effect === 'apply-config' && phase === 'before';

  /** Runs with an event just after the second apply of the stage. */
  async function withEvent(stage, happening) {
    const at = elapsed(audit.filter((entry) => entry.stage === stage && isApply(entry))[1]) + 100;
    const scenario = { ...BASE, happenings: [{ ...happening, at }] };
    const result = await simulate(scenario);
    expect(failuresOf(scenario, result)).toEqual([]);
    return { ...result, at };
  }

  it('updates the control planes first, except that workers drop the Kubernetes CA first', () => {
    const order = (stage) =>
      audit.filter((entry) => entry.stage === stage && isApply(entry)).map(({ machine }) => machine);
    const usual = ['cp1', 'cp2', 'cp3', 'w1', 'w2'];
    // In Dropping the kube-controller-manager leader goes last, and the simulator elects it at random.
    const leader = order('Dropping')[4];
    const others = ['cp1', 'cp2', 'cp3'].filter((name) => name !== leader);

    expect(others).toHaveLength(2);
    expect(IN_PROGRESS.map(order)).toEqual([usual, usual, ['w1', 'w2', ...others, leader, 'w1', 'w2']]);
  });

  describe.each(IN_PROGRESS)('in %s', (stage) => {
    it.each([
      { what: 'power-loss', machine: 'cp2', forMs: 30_000 },
      { what: 'join', name: 'w7' },
      { what: 'leave', machine: 'w2' },
    ])('completes after a $what event on a node', async (happening) => {
      expect((await withEvent(stage, happening)).end).toBe('done');
    });

    it('sends nothing while it is paused', async () => {
      const { end, store, at } = await withEvent(stage, { what: 'pause', forMs: 600_000 });
      const sent = store.audit.filter(({ effect, phase }) => /^(apply|reboot)/.test(effect) && phase === 'before');

      expect(end).toBe('done');
      expect(sent.filter((entry) => elapsed(entry) > at && elapsed(entry) < at + 600_000)).toEqual([]);
      expect(elapsed(sent.at(-1))).toBeGreaterThan(at + 600_000);
    });

    it(`${stage === 'Accepting' ? 'rolls back' : 'completes'} when the operation is deleted`, async () => {
      const { store, operation } = await withEvent(stage, { what: 'delete' });

      expect(operation).toBeUndefined();
      expect(store.audit.some(({ effect }) => effect === 'replace-bundle')).toBe(stage !== 'Accepting');
    });
  });
});
