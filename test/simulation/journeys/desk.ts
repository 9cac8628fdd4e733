import type { OperationStatus, TalosOperation } from '../../../api/v1alpha1/index.ts';
import { isRefused } from '../../../internal/rotation/queue.ts';
import { createOperator, type Hands, type Operator } from '../harness/operator/operator.ts';
import { amended, commandsIn } from './advice.ts';
import { type Ending, isRefusal, type Result } from './checks/facts.ts';
import { type Machines, NEEDS_CURRENT_BUNDLE } from './machines.ts';
import type { RunOptions, Terminal } from './terminal.ts';
import type { Witness } from './witness.ts';

const MOST_STEPS = 25;
const MOST_REPEATS = 3;
const CIRCLES = 'the advice goes in circles';
/** Matches a next step that has no command of its own and offers two numbered choices. */
const CHOICE = /^Next: (?!.*Run: ).*\n\s*1\. .*\n\s*2\. /m;
/** How long the user watches a stalled operation before interrupting it, at the first, second and third stall. */
const PATIENCE_MS = [180_000, 420_000, 900_000];

type Explanation = Pick<OperationStatus, 'stage' | 'reason' | 'remedies' | 'message'> & { readonly state: string };

/** What Ichor still reports when the user has nothing left to try. */
export type Verdict = Pick<Ending, 'complaint' | 'decision'>;

/**
 * The result of `ichor operation explain` for the unfinished operation, if there is one. A refused operation is
 * ignored, because `cluster status` gives the advice for it.
 */
export async function explainOpen(terminal: Terminal, flags = ''): Promise<Explanation | undefined> {
  const explanation = await terminal.json<Explanation>(`operation explain${flags}`);
  if (explanation?.stage !== 'Pending') return explanation?.state === 'done' ? undefined : explanation;
  return isRefused((await terminal.json<TalosOperation>('operation get')) ?? {}) ? undefined : explanation;
}

interface Owner {
  readonly isFrugal: boolean;
  /** Starts another leak response if the secrets leaked again during the first. Returns false if none is due. */
  answerSecondLeak(): Promise<boolean>;
}

/** A simulated user at a terminal, who knows only what Ichor prints. */
export function createDesk(witness: Witness, terminal: Terminal, machines: Machines, owner: Owner) {
  const { story, sleep } = witness;
  const hands: Hands = machines.hands;
  let tried = new Set<string>();
  /** The commands that `cluster status` advised and that succeeded. They are kept to detect circular advice. */
  let followed: string[] = [];
  let hasSwitched = false;

  /** Runs a command. If it fails, does the first thing that the error names. */
  async function attempt(line: string, options: RunOptions = {}): Promise<Result> {
    tried.add(line);
    if (line.startsWith('cluster import')) return terminal.importAgain('', options);
    const result = await terminal.run(line, options);
    if (!isRefusal(result) && result.code !== 6 && result.code !== 7) return result;
    const error = result.output.slice(result.output.indexOf('error:'));
    const again = amended(line, error);
    if (again !== undefined && !tried.has(again)) return attempt(again, options);
    if (options.isOwn) return result;
    const adds = error.includes('Add a control plane');
    if (adds ? await hands({ action: 'add-control-plane', description: '' }) : await machines.followText(error)) {
      await sleep(120_000);
      tried.delete(line);
      return result;
    }
    const next = (await commandsIn(error)).find((each) => !tried.has(each));
    if (next === undefined) return result;
    const helped = await attempt(next);
    if (helped.code === 0) tried.delete(line);
    return result;
  }

  /**
   * Returns the problem that remains when no advice is left. If a Node is not Ready, it first waits once and returns
   * undefined, because the kubelet may still be reconnecting.
   */
  async function giveUp(code: number, output: string): Promise<Verdict | undefined> {
    const decision = /^Next: .*restore etcd from a backup/m.test(output) ? 'restore' : undefined;
    if (tried.has('wait') || !/^Next: Make \S+ Ready/m.test(output))
      return { complaint: complaintIn(code, output), decision };
    tried.add('wait');
    await sleep(120_000);
    return undefined;
  }

  /**
   * Switches to the other copy of the store if Ichor asks for the current bundle. The user cannot tell which copy is
   * newer, and so tries this once.
   */
  function takeOtherCopy(output: string): boolean {
    if (hasSwitched || !NEEDS_CURRENT_BUNDLE.test(output) || !terminal.switchStore()) return false;
    story.push('the user takes the other copy of the store');
    hasSwitched = true;
    tried = new Set();
    return true;
  }

  /**
   * Follows the next step of `cluster status`. Returns a verdict once the status is clean or nothing is left to try.
   */
  async function followStatus(): Promise<Verdict | undefined> {
    const { code, output } = await terminal.run('cluster status --check --expiry-days 0');
    if (code === 0) return { complaint: undefined };
    if (CHOICE.test(output)) return { complaint: complaintIn(code, output), decision: 'choice' };
    if (takeOtherCopy(output) || (await machines.followText(output))) return undefined;
    const [advised] = await commandsIn(output, /^Next: .*(Run: ichor .*)/m.exec(output)?.[1] ?? '');
    const next = [advised ?? [], await commandsIn(output)].flat().find((each) => !tried.has(each));
    if (next === undefined) return giveUp(code, output);
    if (followed.filter((each) => each === next).length >= MOST_REPEATS) return { complaint: CIRCLES };
    const { code: outcome } = await attempt(next, { isAdvised: next === advised });
    if (outcome === 0) followed.push(next);
    if (outcome === 0 && !next.startsWith('cluster import')) tried = new Set([next]);
    return undefined;
  }

  /** Follows the advice if the output says that the store is outdated or needs an import. Returns whether it did. */
  async function replaceStore(output: string): Promise<boolean> {
    if (/import (the cluster from its|it from the) nodes/.test(output))
      return (await attempt('cluster import')).code === 0;
    return /out of date/.test(output) && (await followStatus()) === undefined;
  }

  /** Follows a remedy if the operation is blocked, and resumes it. Returns false if nothing new has happened. */
  async function push(explanation: Explanation, operator: Operator, patienceMs: number): Promise<boolean> {
    const { output } = await terminal.run('operation explain');
    const isBlocked = explanation.state === 'blocked';
    if (isBlocked && (await replaceStore(output))) return true;
    const hasRemedy = isBlocked && (await operator.help(explanation));
    if (hasRemedy) story.push(`the user follows the remedy: ${operator.deeds.at(-1)}`);
    const isHelped = hasRemedy || (isBlocked && (await machines.followText(output)));
    if (isHelped) await sleep(60_000);
    // The controller needs no command to continue, so the user only watches.
    const isRun = /^runner +controller/m.test(output);
    const resume = isRun
      ? 'cluster rotate'
      : /(?:To resume it, run:|resume (?:it )?with) ichor (.*)$/m.exec(output)?.[1];
    const calls = witness.calls();
    const result = resume === undefined ? undefined : await attempt(resume, { patienceMs, isAdvised: !isRun });
    if (result?.output.includes('cluster status gives the next step')) await followStatus();
    return isHelped || (!isBlocked && witness.calls() > calls);
  }

  /** Follows Ichor's output until it asks for nothing more. Returns what it still reports then. */
  async function follow(): Promise<Verdict> {
    const operator = createOperator(hands, owner.isFrugal);
    let stalls = 0;
    tried = new Set();
    followed = [];
    hasSwitched = false;
    // A service that the last command restarted gets time to start.
    await sleep(30_000);
    for (let steps = 0; steps < MOST_STEPS; steps += 1) {
      const explanation = await explainOpen(terminal);
      if (explanation === undefined || blamesStore(explanation)) {
        if (await owner.answerSecondLeak()) continue;
        const end = await followStatus();
        if (end !== undefined) return end;
        continue;
      }
      const { state, stage, reason, message } = explanation;
      const patienceMs = PATIENCE_MS[stalls];
      if (patienceMs === undefined) return { complaint: `${state} in ${stage}, ${reason}: ${message}` };
      stalls = (await push(explanation, operator, patienceMs)) ? 0 : stalls + 1;
    }
    return { complaint: CIRCLES };
  }

  return {
    follow,
    /** Runs a command that the user chose. If Ichor refuses it and suggests an option, retries with that option. */
    own(line: string, options: RunOptions = {}): Promise<Result> {
      tried = new Set();
      return attempt(line, { ...options, isOwn: true });
    },
  };
}

function complaintIn(code: number, output: string): string {
  return /^(Check failed|error): .*/m.exec(output)?.[0] ?? `exit code ${code}`;
}

/** Whether the first remedy of a blocked operation says to check the store. The user then runs `cluster status`. */
function blamesStore({ remedies }: Explanation): boolean {
  return remedies?.[0]?.description.startsWith('Check the store first') === true;
}
