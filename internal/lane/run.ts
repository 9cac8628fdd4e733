import { createChecks } from './checks.ts';
import { type LaneContext, type LaneReport, NotDone, type Outcome, type Step, type StepReport } from './model.ts';
import { messageOf } from './rotate.ts';

/** The options for running the steps of `ichor cluster verify`. */
export interface RunOptions {
  readonly context: LaneContext;
  readonly steps: readonly Step[];
  /** Version of the `ichor` under test. */
  readonly ichorVersion: string;
  /** Asks whether a step may run. It is called before every step that disrupts the cluster. */
  readonly consent: (step: Step) => Promise<boolean>;
}

/**
 * Runs the steps in order. After a failure, disruptive steps are skipped so that the cluster can be inspected as it is.
 * Read-only steps and the cleanup still run if the steps that they need have run.
 */
export async function runLane(options: RunOptions): Promise<LaneReport> {
  const { context, steps } = options;
  const startedAt = iso(context);
  const reports: StepReport[] = [];
  for (const step of steps) {
    const reason = whyNot(step, reports);
    const isWanted = reason === undefined && (step.disturbs === undefined || (await options.consent(step)));
    if (reason !== undefined || !isWanted) {
      reports.push(notDone(step, iso(context), reason ?? 'not confirmed'));
      continue;
    }
    reports.push(await runStep(step, context));
  }
  return {
    format: 'ichor-lane/1',
    startedAt,
    endedAt: iso(context),
    outcome: outcomeOf(reports),
    ichor: options.ichorVersion,
    machines: context.machines.map(({ name, role, talos, kubelet }) => ({ name, role, talos, kubelet })),
    steps: reports,
  };
}

function outcomeOf(reports: readonly StepReport[]): LaneReport['outcome'] {
  if (reports.some((report) => report.outcome === 'failed')) return 'failed';
  return reports.some((report) => report.outcome === 'not-done') ? 'incomplete' : 'passed';
}

function whyNot(step: Step, reports: readonly StepReport[]): string | undefined {
  const outcomes = new Map<string, Outcome>(reports.map((report) => [report.id, report.outcome]));
  const failed = reports.find((report) => report.outcome === 'failed');
  if (step.disturbs !== undefined && failed !== undefined) {
    return `the step ${failed.id} failed; the cluster is left as it is for inspection`;
  }
  // Find a prerequisite step that did not run. One that failed counts as run, because it still left results.
  const missing = (step.needs ?? []).find((id) => (outcomes.get(id) ?? 'not-done') === 'not-done');
  return missing === undefined ? undefined : `the step ${missing} was skipped`;
}

function notDone(step: Step, at: string, why: string): StepReport {
  const { id, title, stands } = step;
  return { id, title, stands, outcome: 'not-done', why, startedAt: at, tookMs: 0, checks: [], figures: {} };
}

async function runStep(step: Step, context: LaneContext): Promise<StepReport> {
  const { id, title, stands } = step;
  const { clock } = context;
  const [startedAt, begun] = [iso(context), clock.monotonic()];
  context.say(`${id}: ${title}`);
  const checks = createChecks(({ what, ok, found }) => context.say(`  ${ok ? 'ok  ' : 'FAIL'} ${what} (${found})`));
  let why: string | undefined;
  let outcome: Outcome = 'passed';
  try {
    await step.run(context, checks);
    if (checks.list.some((check) => !check.ok)) outcome = 'failed';
  } catch (error) {
    outcome = error instanceof NotDone && checks.list.every((check) => check.ok) ? 'not-done' : 'failed';
    why = messageOf(error);
    context.say(`  ${outcome}: ${why}`);
  }
  const tookMs = Math.round(clock.monotonic() - begun);
  const { list, figures } = checks;
  return {
    id,
    title,
    stands,
    outcome,
    ...(why === undefined ? {} : { why }),
    startedAt,
    tookMs,
    checks: list,
    figures,
  };
}

function iso({ clock }: LaneContext): string {
  return new Date(clock.now()).toISOString();
}
