import type { Target } from '../../../api/v1alpha1/index.ts';
import type { SecretsBundle } from '../../../pkg/bundle/index.ts';
import type { Checks } from '../checks.ts';
import type { LaneContext } from '../model.ts';
import type { Readings, SecretTrial } from '../readings.ts';

/**
 * Tries the cluster's secrets before a rotation, and returns the check to run after it. A refusal counts only where the
 * old secret worked before and the new one works now, because a server that is down refuses everything.
 */
export async function watchOldSecrets(
  context: Pick<LaneContext, 'machines' | 'bundle'> & { readonly readings: Pick<Readings, 'trySecrets'> },
  targets: readonly Target[],
): Promise<(checks: Checks) => Promise<void>> {
  async function tryEverywhere(tried: SecretsBundle, current: SecretsBundle): Promise<SecretTrial[]> {
    const trials: SecretTrial[] = [];
    for (const machine of context.machines) {
      const attempt = (): Promise<readonly SecretTrial[]> =>
        context.readings.trySecrets(machine, { tried, current, targets });
      const first = await attempt();
      // A busy server may miss one deadline.
      const second = first.some(({ outcome }) => outcome === 'unknown') ? await attempt() : [];
      trials.push(...first.map((each, index) => (each.outcome === 'unknown' ? (second[index] ?? each) : each)));
    }
    return trials;
  }
  const old = await context.bundle();
  const before = await tryEverywhere(old, old);
  return async (checks) => {
    const current = await context.bundle();
    const [after, control] = [await tryEverywhere(old, current), await tryEverywhere(current, current)];
    for (const target of targets) {
      const places = (trials: readonly SecretTrial[], outcome: SecretTrial['outcome']): string[] =>
        trials.filter((each) => each.target === target && each.outcome === outcome).map(({ where }) => where);
      const worked = places(before, 'works');
      const untried = [...places(before, 'refused'), ...places(before, 'unknown')];
      if (untried.length > 0)
        checks.figure(`${target}: unreachable or unused before, so not checked`, untried.join(', '));
      const problems = [
        ...places(after, 'works').map((where) => `the old one works at ${where}`),
        ...places(control, 'refused').flatMap((where) =>
          worked.includes(where) ? `the new one fails at ${where}` : [],
        ),
      ];
      const unclear = new Set([
        ...places(before, 'unknown'),
        ...worked.filter(
          (where) => !places(after, 'refused').includes(where) || !places(control, 'works').includes(where),
        ),
      ]);
      const what = `${target}: the old secret no longer works, and the new one does`;
      if (problems.length > 0) checks.that(what, false, problems.join('; '));
      else if (unclear.size > 0) checks.missed(what, `no clear answer from ${[...unclear].join(', ')}`);
      else if (worked.length > 0) checks.that(what, true, worked.join(', '));
    }
  };
}
