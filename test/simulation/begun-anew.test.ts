import { describe, expect, it } from 'vitest';
import { CA_TARGETS } from '../../api/v1alpha1/index.ts';
import { simulations } from './one-world.ts';
import { plain } from './scenarios.ts';
import { failuresOf } from './verdict.ts';

describe('an operation that is force-removed and recreated from its rotation record', () => {
  const simulate = simulations();
  const base = plain('3+1', CA_TARGETS);

  it('resumes at the stage that the nodes have reached, without generating more CAs', async () => {
    const { took, calls } = await simulate(base);
    const moments = Array.from({ length: 16 }, (_, index) => Math.floor((took * (index + 1)) / 17));
    // Finalizing takes no virtual time, so the test uses a crash to stop the operation in that stage.
    const crash = { at: calls.indexOf('store bundle'), outcome: 'crash-after' } as const;
    moments.push(took + 500);

    const failed: unknown[] = [];
    const resumedIn = new Set<string | undefined>();
    for (const at of moments) {
      const scenario = { ...base, faults: at > took ? [crash] : [], happenings: [{ at, what: 'begin-anew' as const }] };
      const result = await simulate(scenario);
      const failures = failuresOf(scenario, result);
      // Count the writes of the rotation record. A single write shows that the second operation generated no further
      // CA.
      const records = result.calls.filter((call) => call === 'store record').length;
      if (failures.length > 0 || records !== 1) failed.push({ at, records, failures });
      const entered = result.store.audit.flatMap(
        ({ message }) => /^Pending is verified .* entering (\w+)$/.exec(message ?? '')?.[1] ?? [],
      );
      resumedIn.add(entered.at(-1));
    }

    expect(failed).toEqual([]);
    expect([...resumedIn]).toEqual(['Accepting', 'Issuing', 'Dropping', 'Finalizing']);
  });

  it('rolls nothing back and keeps the rotation record if the new operation is deleted before resuming', async () => {
    const { took } = await simulate(base);

    for (const share of [0.1, 0.4, 0.6, 0.8, 0.95]) {
      const at = Math.floor(took * share);
      const happenings = [
        { at, what: 'begin-anew' as const },
        { at: at + 20_000, what: 'delete' as const },
      ];
      const { end, violations, store } = await simulate({ ...base, happenings });

      const anew = store.audit.findIndex(({ effect }) => effect === 'abandon');
      expect(store.audit.slice(anew).map(({ effect, phase }) => [effect, phase])).toEqual([
        ['abandon', 'before'],
        ['abandon', 'after'],
      ]);
      expect({ end, violations, hasRecord: store.record !== undefined }).toEqual({
        end: 'gone',
        violations: [],
        hasRecord: true,
      });
    }
  });
});
