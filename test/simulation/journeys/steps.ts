import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { HeldSecret } from '../../../internal/rotation/leaks.ts';
import { createBackups } from './backups.ts';
import { hasStarted, isRefusal, LEAKED_AGAIN, type Result } from './checks/facts.ts';
import { createDesk } from './desk.ts';
import type { Journey, Rotation, Step } from './journey.ts';
import { destroysLastKey } from './last-key.ts';
import { leak } from './leak.ts';
import { createMachines } from './machines.ts';
import { currentConfig } from './new-config.ts';
import { createTerminal } from './terminal.ts';
import { Violation, type Witness } from './witness.ts';

/** Takes the steps of a journey, and then follows the advice. Returns the store's final secrets, or throws a violation. */
export async function takeSteps(journey: Journey, witness: Witness, home: string): Promise<HeldSecret[]> {
  const { story } = witness;
  await using terminal = await createTerminal(witness, home, journey.store);
  const isUnderWay = async (): Promise<boolean> =>
    ((await terminal.json<{ state: string }>('operation explain --stored'))?.state ?? 'done') !== 'done';
  /** The import of a lost rotation tells the user to pass every config through join-config. */
  const isLost = async (): Promise<boolean> =>
    (await terminal.json<{ unfinished?: unknown }>('cluster status'))?.unfinished !== undefined;
  const machines = createMachines(witness, {
    run: async (args) => void (await terminal.run(args.join(' '))),
    joinArgs: async () => ((await isUnderWay()) || (await isLost()) ? ['operation', 'join-config'] : undefined),
    async configFor(machine, args) {
      const usual = await currentConfig(terminal, machine);
      if (args === undefined) return usual;
      const [from, to] = [join(home, 'usual.yaml'), join(home, 'join.yaml')];
      writeFileSync(from, usual);
      rmSync(to, { force: true });
      const line = `operation join-config --from ${from} --to ${to}`;
      const first = await terminal.run(line);
      const { code, output } =
        first.code !== 0 && (await machines.followText(first.output)) ? await terminal.run(line) : first;
      if (code !== 0 && output.includes('needs no change')) return usual;
      if (code !== 0) throw new Violation('new-node-gets-config', `Ichor has no config for a new ${machine.name}`);
      return readFileSync(to, 'utf8');
    },
  });
  const desk = createDesk(witness, terminal, machines, { isFrugal: journey.isFrugal === true, answerSecondLeak });
  const backups = createBackups(witness, terminal, home);
  const copies: (() => void)[] = [];
  let last: string | undefined;
  /** The response to a leak that has not changed a node yet. The user runs it until it does. */
  let unanswered: string | undefined;
  /** Ichor took the last response for a retry, and has said what to do after a second leak. */
  let isWarned = false;
  let exported: string | undefined;

  async function answerSecondLeak(): Promise<boolean> {
    if (!isWarned || unanswered === undefined) return false;
    isWarned = false;
    await rotate(unanswered, {});
    return true;
  }

  function lineOf({ only, to, excludes, prunes }: Rotation, isCompromised: boolean): string {
    const off = excludes ? machines.offWorkers() : [];
    return [
      `cluster rotate ${only === undefined ? '--all' : `--only ${only.join()}`}`,
      ...(to === undefined ? [] : [`--to ../own-${to}.yaml`]),
      ...(prunes ? ['--keep-retired-keys 1'] : []),
      ...(isCompromised ? ['--compromised'] : []),
      ...(off.length === 0 ? [] : [`--exclude-node ${off.join()}`]),
    ].join(' ');
  }

  async function rotate(line: string, { stop, triesFirst }: Rotation, repeats = false): Promise<Result> {
    // Resuming has no dry run.
    if (triesFirst && !(await isUnderWay())) await terminal.run(`${line} --dry-run`);
    const applies = witness.applies();
    const result = await desk.own(line, { stop, repeats });
    last = line;
    isWarned ||= LEAKED_AGAIN.test(result.output);
    // The applies may be those of an operation that is ahead of it.
    const hasApplied = witness.applies() > applies && !result.output.includes('in Pending, SourceRefused');
    const isAnswered = hasStarted(result) && (result.code === 0 || hasApplied);
    if (line === unanswered && isAnswered) unanswered = undefined;
    // A bundle that cannot be used is no reason to leave a leak unanswered.
    const isOpen =
      line === unanswered || (line.includes('--compromised') && /same as in the leaked/.test(result.output));
    if (isOpen && isRefusal(result) && /own-\d(\.yaml)?:/.test(result.output))
      unanswered = line.replace(/ --to \S+/, '');
    return result;
  }

  /** Repeats a response that was refused. Returns what the status reports afterwards. */
  async function answerLeak(earlier: string | undefined): Promise<string | undefined> {
    let complaint = earlier;
    for (let tries = 0; unanswered !== undefined && tries < 2 && !(await isUnderWay()); tries += 1) {
      const result = await rotate(unanswered, {});
      if (isRefusal(result)) await machines.followText(result.output);
      complaint = await desk.follow();
    }
    return complaint;
  }

  async function take(step: Step): Promise<unknown> {
    switch (step.do) {
      case 'rotate':
        return rotate(lineOf(step, false), step);
      case 'leak': {
        // Ichor takes a response with some targets for the next part of an earlier one. A new leak needs all of them.
        const needsAll = witness.leaked.size > 0 && step.only !== undefined;
        leak(witness, step, (await terminal.stored()).all);
        unanswered = lineOf(needsAll ? {} : step, true);
        return rotate(lineOf(step, true), step);
      }
      case 'repeat':
        return last && rotate(last, step, true);
      case 'abort':
        return desk.own('operation abort', step);
      case 'config-apply':
        return desk.own('config apply', step);
      case 'exclude':
        return machines.offWorkers().length > 0 && desk.own(`operation resume --exclude-node ${machines.offWorkers()}`);
      case 'follow':
        return answerLeak(await desk.follow());
      case 'backup':
        return backups.take(desk.own);
      case 'export': {
        const file = join(home, `export-${story.length}.yaml`);
        if ((await desk.own(`cluster bundle-export --to ${file}`)).code === 0) exported = file;
        return undefined;
      }
      case 'restore-store':
        return (copies.at(-step.back) ?? copies[0])?.();
      case 'lose-store': {
        await witness.sleep(120_000);
        if (step.importsExport && exported && (await terminal.importAgain(` --secrets ${exported}`)).code === 0) return;
        return terminal.importAgain();
      }
      case 'schedule':
        return (
          terminal.store().schedule?.(true) ?? desk.own('cluster rotate --only bootstrap-token --if-older-than 1m')
        );
      case 'power-on':
        return machines.powerOn();
      case 'change-token':
        return machines.changeToken();
      default:
        return machines.happen(step.do, step.node);
    }
  }

  const imported = await terminal.importAgain();
  if (imported.code !== 0) throw new Violation('cluster-imports', /error: .*/.exec(imported.output)?.[0] ?? '');
  for (const step of journey.steps) {
    if (/^(rotate|leak|repeat|abort|follow)$/.test(step.do)) copies.push(terminal.store().copy());
    const isSkipped = !journey.isReckless && destroysLastKey(witness.world, step, (await terminal.stored()).all);
    story.push(
      `--- ${JSON.stringify(step)}${isSkipped ? ' is skipped, because it destroys the last copy of a key' : ''}`,
    );
    if (!isSkipped) await take(step);
  }
  story.push('--- the user follows the advice');
  await terminal.store().schedule?.(false);
  await machines.powerOn();
  let complaint = await desk.follow();
  if (complaint !== undefined && (await machines.replaceLost())) complaint = await desk.follow();
  complaint = await answerLeak(complaint);
  const { bundle } = await terminal.stored();
  witness.ask((check) => check.ended?.({ complaint, bundle }));
  witness.throwIfFailed();
  await backups.openAll();
  return bundle;
}
