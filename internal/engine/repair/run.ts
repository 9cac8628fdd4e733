import { DEFAULT_SETTINGS } from '../../rotation/context.ts';
import { decideRepair } from '../../rotation/repair/decide.ts';
import type { RepairDecision, RepairEffect, RepairInput } from '../../rotation/repair/model.ts';
import { writeRepairRecord } from '../../store/index.ts';
import { outcomeOf } from '../act/effect-error.ts';
import type { Ports } from '../ports.ts';
import { messageOf } from '../unknown.ts';
import type { Repairer, RepairStep } from './repairer.ts';

/** How a repair runs. The caller holds the cluster's lock. */
export interface RepairRun {
  readonly ports: Ports;
  readonly signal: AbortSignal;
  readonly say: (line: string) => void;
}

/** How a repair ended. */
export interface RepairOutcome {
  readonly last: RepairInput;
  /** Why it stopped early, if it did. */
  readonly blocked?: string;
}

const POLL_MS = 2_000;

/** Observes, decides and acts until the nodes match the bundle. It can be killed at any point and run again. */
export async function runRepair(repairer: Repairer, run: RepairRun): Promise<RepairOutcome> {
  const { ports, signal, say } = run;
  const steps = new Set<string>();
  let progressAt = ports.clock.monotonic();
  let lastLine = '';
  for (;;) {
    const step = await repairer.observe();
    signal.throwIfAborted();
    const decision = decideRepair(step.input);
    if (decision.kind === 'done') return { last: step.input };
    // Repeating a step is not progress.
    if (decision.kind === 'act' && !steps.has(decision.message)) {
      steps.add(decision.message);
      progressAt = ports.clock.monotonic();
    }
    const isStuck = ports.clock.monotonic() - progressAt > DEFAULT_SETTINGS.rebootDeadlineMs;
    if (decision.kind === 'refuse' || isStuck) return { last: step.input, blocked: decision.message };
    const line = decision.kind === 'act' ? decision.message : `waiting: ${decision.message}`;
    const withoutDurations = line.replace(/\d+ s\b/g, '');
    if (withoutDurations !== lastLine) say(line);
    lastLine = withoutDurations;
    await carryOut(step, decision, run);
  }
}

async function carryOut(step: RepairStep, decision: RepairDecision, run: RepairRun): Promise<void> {
  const { ports, signal } = run;
  if (decision.kind === 'act') {
    if (decision.record !== undefined) await writeRepairRecord(ports.store, decision.record);
    if (decision.effect === undefined) return;
    await send(step, decision.effect, decision.message, run);
  }
  await ports.clock.sleep(POLL_MS, signal);
}

async function send(step: RepairStep, effect: RepairEffect, message: string, { ports, say }: RepairRun): Promise<void> {
  const { uid } = step.input.observation.operation.metadata;
  const entry = {
    operation: uid,
    stage: 'Repairing',
    effect: effect.kind,
    ...('machine' in effect && { machine: effect.machine }),
  };
  const time = (): string => new Date(ports.clock.now()).toISOString();
  // The store refuses this write once the lock is lost, so nothing is sent without it.
  await ports.store.appendAudit({ ...entry, time: time(), phase: 'before', message });
  const result = await step.act(effect).then(
    () => ({ outcome: 'ok' as const, message }),
    (error: unknown) => ({ outcome: outcomeOf(error), message: messageOf(error) }),
  );
  await ports.store.appendAudit({ ...entry, time: time(), phase: 'after', ...result });
  if (result.outcome !== 'ok') say(`not confirmed, checking again: ${result.message}`);
}
