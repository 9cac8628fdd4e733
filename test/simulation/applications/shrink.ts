import { type Finding, run } from './run.ts';
import type { Scenario } from './scenario.ts';
import type { AppSpec } from './world/model.ts';

const TRAITS = [
  'budget',
  'past',
  'placement',
  'readiness',
  'strategy',
  'onControlPlanes',
  'needs',
  'stop',
  'graceSeconds',
  'heldSeconds',
  'initSeconds',
  'initMountsAll',
  'hadPowerCut',
  'detachSeconds',
  'webhook',
  'priority',
  'sidecars',
  'emptyDir',
  'emptyDirs',
  'claim',
  'mountsRootCa',
] as const;

/** A workload whose standbys are unready needs its strategy, and a copy needs the init container that makes it. */
function isNeeded({ readiness, containers }: AppSpec, trait: string): boolean {
  if (trait === 'initSeconds') return containers.flat().some(({ usesCopy }) => usesCopy);
  return trait === 'strategy' && readiness === 'leader';
}

function* simpler(scenario: Scenario): Generator<Scenario> {
  const { apps } = scenario;
  if (apps.length > 4) yield { ...scenario, apps: apps.slice(0, -Math.floor(apps.length / 2)) };
  for (const [index, { name }] of apps.entries())
    if (apps.length > 1 && !apps.some(({ needs }) => needs === name))
      yield { ...scenario, apps: apps.toSpliced(index, 1) };
  for (const key of ['mishap', 'bootSeconds', 'cordoned', 'quota', 'autoscales', 'onBlock', 'onAlarm'])
    if (scenario[key]) yield { ...scenario, [key]: undefined };
  for (const [index, app] of apps.entries()) {
    const changes = [
      ...TRAITS.filter((key) => app[key] && !isNeeded(app, key)).map((key) => ({ [key]: undefined })),
      ...(app.containers.length > 1 ? app.containers.map((each) => ({ containers: [each], sidecars: undefined })) : []),
    ];
    for (const change of changes) yield { ...scenario, apps: apps.with(index, { ...app, ...change }) };
  }
}

/** Removes from a scenario whatever it can do without, and still have such a failure. */
export async function shrink(scenario: Scenario, isAlike: (failure: Finding) => boolean): Promise<Scenario> {
  for (const candidate of simpler(scenario))
    if ((await run(candidate)).failures.some(isAlike)) return shrink(candidate, isAlike);
  return scenario;
}
