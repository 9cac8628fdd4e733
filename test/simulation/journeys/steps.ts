import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { breakOnChange } from '../../../internal/simulator/bad-config.ts';
import { createBackups } from './backups.ts';
import { type Ending, has, hasStarted, heldBy, isRefusal, type Result } from './checks/facts.ts';
import { createDesk, explainOpen, type Verdict } from './desk.ts';
import type { Journey, Rotation, Step } from './journey.ts';
import { destroysLastKey } from './last-key.ts';
import { leak } from './leak.ts';
import { createMachines } from './machines.ts';
import { currentConfig } from './new-config.ts';
import { GENERATED } from './stores.ts';
import { createTerminal } from './terminal.ts';
import { Violation, type Witness } from './witness.ts';

/** Matches Ichor's warning that the new secrets of an unfinished leak response may have leaked too. */
const LEAKED_AGAIN = /leaked again/i;

/** Runs a journey's steps, then follows Ichor's advice. Returns the final state, or throws if a check fails. */
export async function takeSteps(
  journey: Journey,
  witness: Witness,
  home: string,
): Promise<Ending & { readonly wasRefused: boolean }> {
  const { story, world } = witness;
  await using terminal = await createTerminal(witness, home, journey);
  const isUnderWay = async (): Promise<boolean> => (await explainOpen(terminal, ' --stored')) !== undefined;
  /** Whether the cluster was imported in mid-rotation. Every new config must then go through `join-config`. */
  const isLost = async (): Promise<boolean> =>
    (await terminal.json<{ unfinished?: unknown }>('cluster status'))?.unfinished !== undefined;
  const machines = createMachines(witness, {
    run: async (args) => void (await terminal.run(args.join(' '), { isAdvised: true })),
    joinArgs: async () => ((await isUnderWay()) || (await isLost()) ? ['operation', 'join-config'] : undefined),
    async configFor(machine, args, patch) {
      const usual = await currentConfig(terminal, machine, patch);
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
  /** For each of the user's commands, the functions that restore the store to its state before that command. */
  let copies: Record<'restore-store' | 'revert-tracked' | 'write-back', () => unknown>[] = [];
  let wasRefused = false;
  let last: string | undefined;
  /** The command line of a leak response that has not changed a node yet. The user repeats it until it does. */
  let unanswered: string | undefined;
  /** Whether Ichor treated the last leak response as a retry, and printed what to do after a second leak. */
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
    // Do a dry run first if the step asks for one, unless the command resumes a rotation, which has no dry run.
    if (triesFirst && !(await isUnderWay())) await terminal.run(`${line} --dry-run`);
    const applies = witness.applies();
    const result = await desk.own(line, { stop, repeats });
    last = line;
    wasRefused ||= isRefusal(result);
    isWarned ||= LEAKED_AGAIN.test(result.output);
    // Whether this rotation applied a config. If it is still refused, any applies came from an earlier operation.
    const hasApplied = witness.applies() > applies && !result.output.includes('in Pending, SourceRefused');
    const isAnswered = hasStarted(result) && (result.code === 0 || hasApplied);
    if (line === unanswered && isAnswered) unanswered = undefined;
    // If Ichor refuses the supplied bundle, the user retries the leak response without `--to`.
    const isDue =
      line === unanswered || (line.includes('--compromised') && /same as in the leaked/.test(result.output));
    if (isDue && isRefusal(result) && /own-\d(\.yaml)?:/.test(result.output))
      unanswered = line.replace(/ --to \S+/, '');
    return result;
  }

  /** Retries a leak response that was refused. Returns what the status reports afterwards. */
  async function answerLeak(earlier: Verdict): Promise<Verdict> {
    let verdict = earlier;
    for (let tries = 0; unanswered !== undefined && tries < 2 && !(await isUnderWay()); tries += 1) {
      const result = await rotate(unanswered, {});
      if (isRefusal(result)) await machines.followText(result.output);
      verdict = await desk.follow();
    }
    return verdict;
  }

  async function exportBundle(): Promise<boolean> {
    const file = join(home, `export-${story.length}.yaml`);
    const { code } = await desk.own(`cluster bundle-export --to ${file}`);
    if (code === 0) exported = file;
    return code === 0;
  }

  /**
   * Restores etcd on the only control plane from the last backup, as the guide describes. Skipped if the store is
   * outdated, because the restore itself would then bring old secrets back.
   */
  async function restoreEtcd(): Promise<void> {
    const [plane, ...others] = world.planes();
    if (plane === undefined || others.length > 0) return;
    const { all } = await terminal.stored();
    const held = heldBy(plane);
    const isCurrent = held.every(({ target }) => held.some((each) => each.target === target && has(all, each)));
    const backup = isCurrent ? await backups.latest() : undefined;
    if (backup !== undefined)
      await machines.recover(backup.snapshot, /^1\.1[23]\./.test(plane.version) ? undefined : backup.patch);
  }

  async function take(step: Step): Promise<unknown> {
    switch (step.do) {
      case 'rotate':
        return rotate(lineOf(step, false), step);
      case 'leak': {
        // Ichor treats a leak response with only some targets as part of an earlier response. A new leak needs all
        // targets.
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
      case 'export':
        return exportBundle();
      case 'use-export':
        // Skip this step during a rotation, because an export lacks that rotation's new secrets.
        if ((await isUnderWay()) || !(await exportBundle())) return undefined;
        return terminal.store().useAsBundle(readFileSync(exported as string, 'utf8'));
      case 'restore-store':
      case 'revert-tracked':
      case 'write-back':
        return (copies.at(-step.back) ?? copies[0])?.[step.do]();
      case 'copy-store':
        return terminal.copyStore(step.imports === true);
      case 'switch-store':
        copies = [];
        return terminal.switchStore();
      case 'restore-etcd':
        return restoreEtcd();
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
      case 'bad-config':
        return breakOnChange(world, world.find(step.node), step);
      case 'change-token':
        return machines.changeToken();
      default:
        return machines.happen(step.do, step.node);
    }
  }

  const imported = await terminal.importAgain();
  if (imported.code !== 0) throw new Violation('cluster-imports', /error: .*/.exec(imported.output)?.[0] ?? '');
  for (const step of journey.steps) {
    if (/^(rotate|leak|repeat|abort|follow)$/.test(step.do))
      copies.push({
        'restore-store': terminal.store().copy(),
        'revert-tracked': terminal.store().commit(),
        'write-back': terminal.store().commit(GENERATED),
      });
    const isSkipped = !journey.isReckless && destroysLastKey(world, step, (await terminal.stored()).all);
    story.push(
      `--- ${JSON.stringify(step)}${isSkipped ? ' is skipped, because it destroys the last copy of a key' : ''}`,
    );
    if (!isSkipped) await take(step);
  }
  story.push('--- the user follows the advice');
  await terminal.store().schedule?.(false);
  await machines.powerOn();
  let verdict = await desk.follow();
  if (verdict.complaint !== undefined && (await machines.replaceLost())) verdict = await desk.follow();
  verdict = await answerLeak(verdict);
  const stored = await terminal.stored();
  const hasTwo = terminal.switchStore();
  const kept = [stored, await terminal.stored()].flatMap(({ all, retiredKeys }) => [...all, ...retiredKeys]);
  if (hasTwo) terminal.switchStore();
  const ending = { ...verdict, bundle: stored.bundle, kept };
  witness.ask((check) => check.ended?.(ending));
  witness.throwIfFailed();
  await (verdict.decision === undefined ? backups.openAll() : backups.openListed());
  return { ...ending, wasRefused };
}
