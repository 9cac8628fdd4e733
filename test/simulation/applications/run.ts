import { aFolder } from '../../builders/cli.ts';
import { createCluster } from '../journeys/cluster.ts';
import { cordonByOthers } from '../ports/foreign-cordon.ts';
import { alarmsAreTrue } from './checks/alarms.ts';
import { type Fail, type Failure, names, type Scene } from './checks/check.ts';
import { attemptsAreCounted, cordonsEnd } from './checks/cordons.ts';
import { outagesAreShort } from './checks/downtime.ts';
import { noAvoidableOutage } from './checks/outages.ts';
import { waitsEnd } from './checks/waits.ts';
import { workingIsTrue } from './checks/working.ts';
import { interrupt, planMishap } from './mishaps.ts';
import { lookAfter, rotate, type Session } from './owner.ts';
import type { Scenario } from './scenario.ts';
import { createTerminal } from './terminal.ts';
import type { AppSpec, Site } from './world/model.ts';
import { createSite } from './world/site.ts';

/** A failure, with what a known limit needs to recognize it. */
export interface Finding extends Failure {
  readonly scenario: Scenario;
  /** The applications that the message names. */
  readonly apps: readonly AppSpec[];
  /** The story up to the failure. */
  readonly story: readonly string[];
}

export interface Outcome {
  /** The first failure of each rule for each set of applications. */
  readonly failures: readonly Finding[];
  /** What Ichor, the pods and the owner did. */
  readonly story: readonly string[];
}

const CHECKS = [
  noAvoidableOutage,
  workingIsTrue,
  alarmsAreTrue,
  waitsEnd,
  outagesAreShort,
  attemptsAreCounted,
  cordonsEnd,
];

/** Rotates a cluster under its applications, and checks the promises W1 to W7. */
export async function run(scenario: Scenario): Promise<Outcome> {
  using folder = aFolder();
  const { seed, controlPlanes, workers } = scenario;
  const world = await createCluster(seed, { controlPlanes, workers, shape: 'typed', version: '1.14.1' });
  const site = await createSite(world, scenario.apps);
  const story: string[] = [];
  const failures = new Map<string, Finding>();
  site.tell = (text) => story.push(`${new Date(world.clock.now()).toISOString().slice(11, 19)} ${text}`);
  for (const { name, node, isReady } of site.apps.flatMap(({ pods }) => pods))
    site.tell(`${name} on ${node} is ${isReady ? 'ready' : 'unready'}`);
  const fail: Fail = (rule, message) => {
    site.tell(`FAILED ${rule}: ${message}`);
    const apps = site.apps.filter((app) => names(message, app)).map(({ spec }) => spec);
    const key = [rule, ...apps.map(({ name }) => name)].join();
    if (!failures.has(key)) failures.set(key, { rule, message, scenario, apps, story: [...story] });
    // A drain that repeats without end has nothing more to show.
    if (rule.startsWith('W6')) interrupt(session, 'give-up');
  };

  const { scene, checks } = watch(site, fail);

  const uncordon = scenario.cordoned && cordonByOthers(world, world.find(scenario.cordoned));
  const terminal = await createTerminal(site, folder.path, checks, (stage, output) => {
    if (scene.plan === '') site.tell(`the plan:\n${output.trimEnd().replaceAll(folder.path, '.')}`);
    scene.plan ||= output;
    onStage(stage);
  });
  const session: Session = { scenario, site, scene, terminal, checks, fail, uncordon };
  const onStage = planMishap(session);
  if (await rotate(session)) {
    site.onStop = undefined;
    await lookAfter(session);
  }
  return { failures: [...failures.values()], story };
}

/** Shows the site to the checks from now on. */
export function watch(site: Site, fail: Fail): Pick<Session, 'scene' | 'checks'> {
  const { world, apps, log, powerless } = site;
  const scene: Scene = { world, apps, log, powerless, typed: [], plan: '', attempts: new Map() };
  const checks = CHECKS.map((create) => create(scene, fail));
  site.onTick = () => {
    for (const check of checks) check.tick?.();
  };
  site.onStop = (pod, cause) => {
    if (cause !== 'owner' && cause !== 'power loss') for (const check of checks) check.stopping?.(pod, cause);
  };
  return { scene, checks };
}
