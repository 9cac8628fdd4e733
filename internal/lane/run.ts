import { messageOf } from '../../pkg/errors/index.ts';
import { areLabAddresses } from '../../pkg/net/lab-network.ts';
import { createChecks } from './checks.ts';
import {
  type LaneCluster,
  type LaneContext,
  type LaneReport,
  NotDone,
  type Outcome,
  type Step,
  type StepReport,
} from './model.ts';
import { SIMULATED, wordOf } from './report.ts';

/** The options for running the steps of `ichor cluster verify`. */
export interface RunOptions {
  readonly context: LaneContext;
  readonly steps: readonly Step[];
  readonly cluster: LaneCluster;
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
  const simulated = areLabAddresses(context.machines.map(({ address }) => address));
  if (simulated) context.say(SIMULATED);
  for (const [index, step] of steps.entries()) {
    const reason = context.interrupted?.aborted
      ? INTERRUPTED
      : (whyNot(step, reports) ?? (await whyDeclined(step, options)));
    if (reason === undefined) context.say(`${step.id}: ${step.title} (step ${index + 1} of ${steps.length})`);
    reports.push(reason === undefined ? await runStep(step, context) : notDone(step, iso(context), reason));
  }
  if (context.interrupted?.aborted) await removeConfigMap(context);
  return {
    format: 'ichor-lane/1',
    startedAt,
    endedAt: iso(context),
    outcome: outcomeOf(reports),
    ichor: options.ichorVersion,
    cluster: { ...options.cluster, simulated },
    machines: context.machines.map(({ name, role, talos, kubelet }) => ({ name, role, talos, kubelet })),
    steps: reports,
  };
}

const INTERRUPTED = 'interrupted';

async function whyDeclined(step: Step, { context, consent }: RunOptions): Promise<string | undefined> {
  try {
    return step.disturbs === undefined || (await consent(step)) ? undefined : 'not confirmed';
  } catch (error) {
    if (context.interrupted?.aborted) return INTERRUPTED;
    throw error;
  }
}

/** Deletes the test ConfigMap without waiting for a healthy cluster, or says how to. */
async function removeConfigMap(context: LaneContext): Promise<void> {
  const { configMap } = context.memory;
  if (configMap === undefined) return;
  try {
    if ((await context.readings.readConfigMap(configMap)) !== undefined)
      await context.readings.deleteConfigMap(configMap);
  } catch (error) {
    context.say(`warning: cannot delete the test ConfigMap: ${messageOf(error)}`);
    context.say(`To delete it later, run: kubectl -n default delete configmap ${configMap}`);
  }
}

function outcomeOf(reports: readonly StepReport[]): LaneReport['outcome'] {
  if (reports.some((report) => report.outcome === 'failed')) return 'failed';
  return reports.some((report) => report.outcome === 'not-done') ? 'incomplete' : 'passed';
}

function whyNot(step: Step, reports: readonly StepReport[]): string | undefined {
  const failed = reports.find((report) => report.outcome === 'failed');
  if (step.disturbs !== undefined && failed !== undefined) {
    return `the step ${failed.id} failed; the cluster is left as it is for inspection`;
  }
  // Find a prerequisite step that did not run. A failed or incomplete one counts as run, because it left results.
  const ran = reports.filter(({ outcome, checks }) => outcome !== 'not-done' || checks.length > 0).map(({ id }) => id);
  const missing = (step.needs ?? []).find((id) => !ran.includes(id));
  return missing === undefined ? undefined : `the step ${missing} was skipped`;
}

function notDone(step: Step, at: string, why: string): StepReport {
  const { id, title } = step;
  return { id, title, outcome: 'not-done', why, startedAt: at, tookMs: 0, checks: [], figures: {} };
}

async function runStep(step: Step, context: LaneContext): Promise<StepReport> {
  const { id, title } = step;
  const { clock, interrupted } = context;
  const [startedAt, begun] = [iso(context), clock.monotonic()];
  const checks = createChecks(
    ({ what, ok, found }) => context.say(`  ${ok ? 'ok  ' : 'FAIL'} ${what} (${found})`),
    interrupted,
  );
  let why: string | undefined;
  let outcome: Outcome = 'passed';
  try {
    await step.run(context, checks);
    if (checks.unobserved.length > 0) [outcome, why] = ['not-done', `not observed: ${checks.unobserved.join('; ')}`];
    if (checks.list.some((check) => !check.ok)) outcome = 'failed';
  } catch (error) {
    const isStopped = interrupted?.aborted === true;
    outcome = (isStopped || error instanceof NotDone) && checks.list.every((check) => check.ok) ? 'not-done' : 'failed';
    why = isStopped && error === interrupted.reason ? INTERRUPTED : messageOf(error);
  }
  if (why !== undefined) context.say(`  ${wordOf({ outcome, checks: checks.list })}: ${why}`);
  const tookMs = Math.round(clock.monotonic() - begun);
  const { list, figures } = checks;
  return {
    id,
    title,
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
