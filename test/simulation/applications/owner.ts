import { type OperationStatus, SKIP_RESTART_ANNOTATION, type WorkloadRow } from '../../../api/v1alpha1/index.ts';
import { EXIT_CODES } from '../../../internal/cli/exit-codes.ts';
import { type Block, type Check, type Fail, names, rowOf, type Scene, type Status } from './checks/check.ts';
import { awaitStart, giveUp, heal, makeRoom, pass, replacePods, restartContainers, rolloutRestart } from './hands.ts';
import { podsToGiveUp, skipValueIn, stopsIn } from './printed.ts';
import type { Scenario } from './scenario.ts';
import { expectWarning, renewTokens, takeSteps } from './steps.ts';
import { type Result, type Terminal, TIMEOUT_SECONDS } from './terminal.ts';
import { deletePod } from './world/kubelet.ts';
import { type App, isHung, isSick, isUnderWay, type Pod, type Site, servingCount } from './world/model.ts';
import { restorePower } from './world/nodes.ts';
import { lacksRoom } from './world/room.ts';

/** A run in progress. */
export interface Session {
  readonly scenario: Scenario;
  readonly site: Site;
  readonly scene: Scene;
  readonly terminal: Terminal;
  readonly checks: readonly Check[];
  readonly fail: Fail;
  /** Why the owner has pressed Ctrl-C, if not for a block. After an abort, the owner starts again. */
  intent?: 'abort' | 'rerun' | 'give-up';
  /** How often the owner has only waited for a block to end. */
  waits: number;
  /** Removes the owner's cordon, while there is one. */
  uncordon?: () => void;
}

const MOST_COMMANDS = 16;
const MOST_WAITS = 60;
const LONGEST_WAIT_SECONDS = 7_200;
/** A block may not have seen a pod yet that has been ready for less than this. */
const FRESH_MS = 30_000;
const RERUN_SECONDS = 120;
const FOLLOW = '--yes --follow --log decisions.jsonl';

const lastWords = ({ code, stderr }: Result): string => `exit code ${code}: ${stderr.trim().slice(-400)}`;

/** Rotates, and deals with each block as Ichor advises. Returns whether the rotation ended. */
export async function rotate(session: Session): Promise<boolean> {
  const { scenario, site, scene, terminal, fail } = session;
  const habits: Session['intent'][] =
    { 'start-again': ['abort'], rerun: ['rerun', 'rerun', 'rerun'] }[scenario.onBlock] ?? [];
  const timeout = scenario.mishap?.what === 'timeout' ? ` --timeout ${TIMEOUT_SECONDS}s` : '';
  scene.typed.push(...scenario.flags.split(' '));
  for (let count = 0; count < MOST_COMMANDS + session.waits; count += 1) {
    const result = await terminal.run(`cluster rotate ${scenario.flags} ${FOLLOW}${timeout}`);
    if (result.code === 0) return true;
    if (result.code === EXIT_CODES.timeout.code) await pass(site, RERUN_SECONDS);
    else if (result.code === EXIT_CODES.detached.code) {
      if (!(await react(session, habits))) return false;
    } else if (result.code !== undefined && !(await answerRefusal(session, result))) return false;
  }
  fail('W4 the remedies lead to the end', `the rotation has not ended after ${MOST_COMMANDS} commands`);
  return false;
}

/** Gives up the data that a refusal asks for, or repairs the node that it names. Returns whether to run again. */
async function answerRefusal(session: Session, result: Result): Promise<boolean> {
  const { site, checks, fail } = session;
  const text = result.stdout + result.stderr;
  const pods = podsToGiveUp(site, text);
  if (pods.length > 0) {
    for (const check of checks) check.refused?.(pods);
    giveUp(site, pods);
    return true;
  }
  for (const check of checks) check.helped?.({ message: lastWords(result) });
  if (await repairNode(session, text)) return true;
  fail('W4 the rotation runs', lastWords(result));
  return false;
}

/** What the owner does after Ctrl-C. Returns whether to run the rotation again. */
async function react(session: Session, habits: Session['intent'][]): Promise<boolean> {
  const { site, intent } = session;
  if (intent === 'give-up') return false;
  const status = await readOperation(session);
  if (intent === undefined && (await waitOut(session, status))) return true;
  const habit = habits.shift();
  const step = intent ?? (status.reason === 'PausedByUser' && habit === 'rerun' ? undefined : habit);
  session.intent = undefined;
  if (step !== 'rerun') for (const check of session.checks) check.helped?.(status);
  if (step === 'rerun') await pass(site, RERUN_SECONDS);
  else if (step === 'abort' && status.stage === 'Accepting') await abort(session);
  else if (intent === undefined && !(await unblock(session, status))) return false;
  await pass(site, 5);
  return true;
}

/** Waits while the applications that a block names are on their way. Returns whether that may have ended the block. */
async function waitOut(session: Session, { message = '' }: Block): Promise<boolean> {
  const { site } = session;
  const named = site.apps.filter((app) => names(message, app));
  const isBusy = (): boolean => named.some((app) => isUnderWay(site, app));
  const isFresh = ({ isReady, isBroken, readyChangedAt }: Pod): boolean =>
    isReady && !isBroken && site.world.clock.now() - readyChangedAt < FRESH_MS;
  if (session.waits === MOST_WAITS || !(isBusy() || named.some(({ pods }) => pods.some(isFresh)))) return false;
  site.tell('the owner waits');
  session.waits += 1;
  for (let seconds = 0; seconds < LONGEST_WAIT_SECONDS && isBusy(); seconds += 10) await pass(site, 10);
  return true;
}

/** Turns a node on, or removes the owner's cordon, if Ichor's text names it. Returns whether it did. */
async function repairNode(session: Session, text: string): Promise<boolean> {
  const { site, scenario, uncordon } = session;
  const off = [...site.powerless].find((name) => text.includes(name));
  if (off !== undefined) restorePower(site, off);
  else if (uncordon && text.includes(scenario.cordoned) && text.includes('cordoned')) {
    site.tell(`the owner uncordons ${scenario.cordoned}`);
    uncordon();
    session.uncordon = undefined;
  } else return false;
  await pass(site, 30);
  for (const app of site.apps.filter((each) => servingCount(each) < each.replicas)) await awaitStart(site, app);
  return true;
}

/** Reads the operation after Ctrl-C. If the owner pressed it for a block, the checks see that. */
async function readOperation({ terminal, checks, intent }: Session): Promise<OperationStatus> {
  const { status } = JSON.parse((await terminal.run('operation get -o json')).stdout);
  if (intent === undefined && status.reason !== 'PausedByUser') for (const check of checks) check.blocked?.(status);
  return status;
}

/** Rolls the rotation back. A rollback that reboots nodes can be blocked too. */
async function abort(session: Session): Promise<void> {
  const { terminal, scene, scenario, fail, waits } = session;
  for (let count = 0; count < MOST_COMMANDS + session.waits - waits; count += 1) {
    const result = await terminal.run('operation abort --yes');
    if (result.code === 0) break;
    if (result.code !== EXIT_CODES.detached.code) return fail('W4 the abort runs', lastWords(result));
    // Ctrl-C can come just as the rollback ends.
    if ((await terminal.run('operation get')).code !== 0) break;
    const block = await readOperation(session);
    if (!(await waitOut(session, block)) && !(await unblock(session, block))) return;
  }
  scene.typed.length = scenario.flags.split(' ').length;
  scene.plan = '';
}

/** Takes a remedy, if there is one that the owner can take. */
async function unblock(session: Session, { reason, message = '', remedies = [] }: Block): Promise<boolean> {
  const { scenario, site } = session;
  if (reason === 'OldTokensInUse' && remedies[0]?.action !== 'run') return renewTokens(session, message, remedies[0]);
  if (await repairNode(session, message)) return true;
  if (reason === 'AwaitingWorkloadRestarts' && scenario.onBlock !== 'skip') return takeSteps(session, remedies[0]);
  const named = site.apps.filter((app) => names(message, app));
  const fixable = named.filter(
    (app) =>
      app.pods.some((pod) => isSick(pod) || isHung(pod)) ||
      lacksRoom(site, app) ||
      app.budget ||
      app.webhook ||
      app.spec.strategy === 'OnDelete',
  );
  const skip = remedies.find(({ args }) => args?.includes('--skip-workload'));
  const remedy = (scenario.onBlock === 'skip' || fixable.length === 0 ? skip : undefined) ?? remedies[0];
  if (remedy?.action === 'run') return runRemedy(session, remedy.args);
  for (const app of fixable) await repairApp(site, app, message);
  const again = remedies.find(({ args }) => args?.join(' ') === 'operation resume');
  return again ? runRemedy(session, again.args) : fixable.length > 0;
}

async function runRemedy({ scene, terminal, fail }: Session, args: readonly string[]): Promise<boolean> {
  scene.typed.push(...args);
  const result = await terminal.run(args.join(' '));
  if (result.code !== 0) fail('W4 a remedy is accepted', lastWords(result));
  return result.code === 0;
}

async function repairApp(site: Site, app: App, message: string): Promise<void> {
  if (app.pods.some(isSick)) heal(site, app);
  else if (lacksRoom(site, app)) makeRoom(site);
  else if (app.pods.some(isHung)) {
    site.tell(`the owner deletes the stuck pods of ${app.spec.name} by force`);
    app.pods = app.pods.filter((pod) => !isHung(pod));
  } else if (app.spec.strategy === 'OnDelete' && message.includes('OnDelete')) await replacePods(site, app);
  else {
    const guard = app.webhook && message.includes('webhook') ? 'webhook' : 'budget';
    site.tell(`the owner removes the ${guard} of ${app.spec.name}`);
    app[guard] = undefined;
  }
  await awaitStart(site, app);
}

async function look({ site, terminal, checks }: Session, afterSeconds = 0): Promise<Status> {
  await pass(site, afterSeconds);
  const { code, stdout } = await terminal.run('cluster status --check --expiry-days 0 -o json');
  const status: Status = { rows: JSON.parse(stdout).workloads?.items ?? [], passes: code === 0 };
  for (const { owner, action, outcome, isFailing, reason } of site.apps.flatMap((app) => rowOf(status, app) ?? []))
    site.tell(`  ${owner}: ${action}, ${outcome}${isFailing ? ', failing' : ''}: ${reason}`);
  for (const check of checks) check.status?.(status);
  return status;
}

/** Checks the status for a while after the rotation, and deals with each alarm. */
export async function lookAfter(session: Session): Promise<void> {
  const { site, scenario } = session;
  // A node that is still off is not Ichor's concern any more.
  for (const name of [...site.powerless]) await repairNode(session, name);
  await look(session);
  await look(session, 185);
  const status = await look(session, 780);
  const failing = site.apps.filter((app) => rowOf(status, app)?.isFailing);
  if (failing.length === 0) return;
  for (const app of failing) await answerAlarm(session, app, rowOf(status, app));
  if (scenario.mishap?.what === 'failed-repair') {
    await look(session, 200);
    for (const app of failing) heal(site, app);
  }
  await look(session, 400);
}

async function answerAlarm(session: Session, app: App, row: WorkloadRow): Promise<void> {
  const { site, scenario } = session;
  const { command = '', note = '', dismissal = '', outcome } = row;
  if (scenario.onAlarm === 'delete' && !site.apps.some(({ needed }) => needed === app)) {
    for (const pod of app.pods) deletePod(site, pod, 'owner');
    Object.assign(app, { isDeleted: true, replicas: 0 });
  } else if (scenario.onAlarm === 'dismiss' && app.spec.kind !== 'Database') {
    site.tell(`the owner dismisses the alarm of ${app.spec.name}`);
    app.annotations = { ...app.annotations, [SKIP_RESTART_ANNOTATION]: skipValueIn(dismissal) ?? 'true' };
  } else if (lacksRoom(site, app)) makeRoom(site);
  else if (outcome === 'Down') heal(site, app);
  else {
    if (scenario.mishap?.what === 'failed-repair') app.breaks = () => true;
    if (stopsIn(command).length > 0) return restartContainers(site, app, command);
    expectWarning(session, app, note);
    if (command.includes('rollout restart')) rolloutRestart(site, app);
    else await replacePods(site, app, () => look(session));
  }
}
