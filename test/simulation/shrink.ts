import type { RunResult, Scenario } from './harness/index.ts';

/** Runs a scenario. */
export type Runner = (scenario: Scenario) => Promise<RunResult>;

/**
 * Finds a smaller scenario that fails in the same way, as `kindOf` names it. It lists the random faults by name, then
 * removes whatever the failure does not need.
 */
export async function shrink(
  scenario: Scenario,
  result: RunResult,
  runner: Runner,
  kindOf: (scenario: Scenario, result: RunResult) => string | undefined,
  tries = 40,
): Promise<{ readonly scenario: Scenario; readonly result: RunResult }> {
  const wanted = kindOf(scenario, result);
  let best = { scenario, result };
  let left = tries;
  const attempt = async (candidate: Scenario): Promise<boolean> => {
    if (left <= 0) return false;
    left -= 1;
    const found = await runner(candidate);
    if (kindOf(candidate, found) !== wanted) return false;
    best = { scenario: candidate, result: found };
    return true;
  };
  const { faultRate: _rate, outcomes: _outcomes, ...named } = scenario;
  await attempt({ ...named, faults: result.fired.map(({ at: _at, ...pinned }) => pinned) });
  for (const key of ['ambush', 'awayMs'] as const) {
    const { [key]: dropped, ...rest } = best.scenario;
    if (dropped !== undefined) await attempt(rest);
  }
  for (const key of ['happenings', 'faults'] as const) {
    for (let index = (best.scenario[key] ?? []).length - 1; index >= 0; index -= 1) {
      const rest = (best.scenario[key] ?? []).filter((_, at) => at !== index);
      await attempt({ ...best.scenario, [key]: rest });
    }
  }
  return best;
}
