import { aFolder } from '../../builders/cli.ts';
import { createCluster } from '../journeys/cluster.ts';
import { cordonByOthers } from '../ports/foreign-cordon.ts';
import { alarmsAreTrue } from './checks/alarms.ts';
import { attemptsAreCounted } from './checks/attempts.ts';
import { type Check, type Fail, type Failure, isLeakResponse, names, type Scene } from './checks/check.ts';
import { type Comparison, noWorseThanScript, timeOutages } from './checks/comparison.ts';
import { cordonsEnd } from './checks/cordons.ts';
import { dataSurvives } from './checks/data.ts';
import { outagesAreShort } from './checks/downtime.ts';
import { switchCutsNothingOff } from './checks/losses.ts';
import { noAvoidableOutage } from './checks/outages.ts';
import { waitsEnd } from './checks/waits.ts';
import { workingIsTrue } from './checks/working.ts';
import { createMeter, type Result } from './corpus/result.ts';
import { pass } from './hands.ts';
import { interrupt, planMishap } from './mishaps.ts';
import { lookAfter, rotate, type Session } from './owner.ts';
import type { Scenario } from './scenario.ts';
import { rebootByScript } from './script.ts';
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
  /** Whether the script ended with no workload down, if it ran. */
  readonly didScriptEnd: boolean | undefined;
  readonly result: Result;
}

const CHECKS = [
  noAvoidableOutage,
  workingIsTrue,
  alarmsAreTrue,
  waitsEnd,
  outagesAreShort,
  attemptsAreCounted,
  cordonsEnd,
  dataSurvives,
  switchCutsNothingOff,
];

/** Rotates a cluster under its applications, and checks the promises W1 to W10. */
export async function run(scenario: Scenario): Promise<Outcome> {
  using folder = aFolder();
  const story: string[] = [];
  const { site, uncordon } = await setUp(scenario, story);
  const failures = new Map<string, Finding>();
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
  const comparison = noWorseThanScript(scene, fail);
  const meter = createMeter(scene);
  checks.push(comparison, meter);

  const terminal = await createTerminal(site, folder.path, checks, (stage, output) => {
    if (scene.plan === '') site.tell(`the plan:\n${output.trimEnd().replaceAll(folder.path, '.')}`);
    scene.plan ||= output;
    onStage(stage);
  });
  const session: Session = { scenario, site, scene, terminal, checks, fail, uncordon, waits: 0 };
  const onStage = planMishap(session);
  if (await rotate(session)) {
    site.onStop = undefined;
    await lookAfter(session);
  }
  const { flags, mishap } = scenario;
  // An owner who forbids the drain has asked for less than the script does.
  const isComparable = flags.includes('etcd') && !flags.includes('--drain never') && !mishap && !isLeakResponse(scene);
  const didScriptEnd = isComparable ? await compare(scenario, comparison, story) : undefined;
  const found = [...failures.values()];
  return { failures: found, story, didScriptEnd, result: meter.result(found.map(({ rule }) => rule)) };
}

/** The scenario's world, just before the rotation. */
export async function setUp(scenario: Scenario, story: string[]): Promise<Pick<Session, 'site' | 'uncordon'>> {
  const { seed, controlPlanes, workers, apps, bootSeconds, cordoned, version = '1.14.1' } = scenario;
  const world = await createCluster(seed, { controlPlanes, workers, shape: 'typed', version });
  if (bootSeconds) Object.assign(world.timing, { boot: [bootSeconds * 1_000, bootSeconds * 1_000] });
  const site = await createSite(world, apps, scenario);
  site.tell = (text) => story.push(`${new Date(world.clock.now()).toISOString().slice(11, 19)} ${text}`);
  return { site, uncordon: cordoned && cordonByOthers(world, world.find(cordoned)) };
}

/** Runs the script in a second copy of the world, and adds what happens there to the story once Ichor is judged. */
async function compare(scenario: Scenario, comparison: Comparison, story: string[]): Promise<boolean> {
  const own: string[] = [];
  const { site } = await setUp(scenario, own);
  const outages = timeOutages(site);
  site.onTick = outages.tick;
  const hasEnded = await rebootByScript(site, comparison.rounds());
  await pass(site, 2);
  const isWhole = hasEnded && outages.open.size === 0;
  site.tell(hasEnded ? 'the script has ended' : 'the script would wait for ever');
  if (isWhole) comparison.judge(outages);
  story.push('--- the script, in the same world', ...own);
  return isWhole;
}

/** Shows the site to the checks from now on. */
export function watch(site: Site, fail: Fail): { scene: Scene; checks: Check[] } {
  const { world, apps, room, log, powerless } = site;
  const scene: Scene = { world, apps, room, log, powerless, typed: [], plan: '', attempts: new Map() };
  const checks = CHECKS.map((create) => create(scene, fail));
  site.onTick = () => {
    for (const check of checks) check.tick?.();
  };
  site.onStop = (pod, cause) => {
    if (cause === 'preemption') for (const check of checks) check.preempted?.(pod);
    else if (cause !== 'owner' && cause !== 'power loss') for (const check of checks) check.stopping?.(pod, cause);
  };
  return { scene, checks };
}
