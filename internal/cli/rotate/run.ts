import { adviceFor } from '../../../api/v1alpha1/index.ts';
import type { Reconciled } from '../../engine/index.ts';
import type { ClusterView } from '../../operations/cluster-view.ts';
import { acknowledge, offerCredentials } from '../../operations/handoff/handoff.ts';
import { createEvacuationHook } from '../../operations/hook/evacuation-hook.ts';
import { measuredDurations } from '../../operations/plan/measured.ts';
import { driveOperation, type RunOutcome } from '../../operations/run.ts';
import type { Settings } from '../../rotation/context.ts';
import { metricsOf } from '../../rotation/metrics.ts';
import type { Logger } from '../../telemetry/index.ts';
import type { CliEnvironment } from '../environment.ts';
import type { OpenCluster } from '../open-cluster.ts';
import type { Output } from '../output.ts';
import { createProgress, type Progress } from '../progress/follow.ts';
import type { MetricsFile } from '../progress/metrics-file.ts';
import { workloadLines } from '../workloads-text.ts';

/** Everything that a run of an operation needs. */
export interface RunContext {
  readonly environment: CliEnvironment;
  readonly output: Output;
  readonly cluster: OpenCluster;
  readonly view: ClusterView;
  readonly log: Logger;
  /** Keeps what each look came to as metrics; absent where nobody asked for it. */
  readonly metrics?: MetricsFile | undefined;
  /** Stay at the hand-off until the credentials are taken. */
  readonly follow: boolean;
  /** Ask nothing; with `follow`, take the credentials. */
  readonly yes: boolean;
  readonly settings: Settings;
}

/**
 * Runs the engine on one operation in this process, shows how it goes, and takes
 * care of the hand-off when its stage comes. Ctrl-C ends it between two effects.
 */
export async function runRotation(context: RunContext, name: string): Promise<RunOutcome> {
  const { environment, output, settings, log } = context;
  const { store, directory } = context.cluster;
  const { clock, interrupted } = environment;
  const connections = await environment.connections();
  const evacuation = createEvacuationHook({
    env: environment.env,
    directory,
    signal: interrupted,
  });
  const { rebootMs } = measuredDurations((await store.readAudit()).entries);
  const progress = createProgress(output, clock, { settleMs: context.settings.aggregatorSettleMs, rebootMs });
  let isOffered = false;
  const onLeaving = (): void =>
    progress.say('leaving after this step; Ctrl-C again leaves at once, which is safe as well');
  interrupted.addEventListener('abort', onLeaving, { once: true });
  async function onLook(reconciled: Reconciled): Promise<boolean> {
    await context.metrics?.write(metricsOf(reconciled));
    progress.look(reconciled);
    const { decision } = reconciled;
    const isWaiting = decision.kind === 'wait' && decision.reason === 'AwaitingCredentials';
    if (!isWaiting || isOffered) return false;
    isOffered = true;
    return handOff(context, progress, name);
  }
  try {
    const ports = { clock, connections, store, evacuation };
    return await driveOperation({ ports, settings, log, signal: interrupted, onLook }, name);
  } finally {
    interrupted.removeEventListener('abort', onLeaving);
    progress.end();
  }
}

/** Offers the new credentials, and takes them where that was asked for; `true` ends the run. */
async function handOff(context: RunContext, progress: Progress, name: string): Promise<boolean> {
  const { environment, view, follow, yes } = context;
  const { store, files } = context.cluster;
  const connections = await environment.connections();
  const { clock, interrupted, ask } = environment;
  const say = (line: string): void => progress.say(line);
  const tried = await offerCredentials({ store, view, connections, clock, signal: interrupted, say }, files);
  const where = `${files.path('talosconfig')}.new and ${files.path('kubeconfig')}.new`;
  say(`new credentials are in ${where}; each control plane answered to them:`);
  for (const line of tried) say(`  ${line}`);
  for (const line of workloadLines(await store.readOperation(name))) say(line);
  if (!(follow && yes)) {
    if (ask === undefined || yes) return stayOrStop(say, follow);
    const question = 'Take them into use? The old ones stop working in the next stages.';
    if (!(await ask.confirm(question))) return stayOrStop(say, follow);
  }
  await acknowledge(store, files, name);
  say(
    `the new credentials are in use: ${files.path('talosconfig')} and ${files.path('kubeconfig')}; the old ones are kept as *.old until the end`,
  );
  return false;
}

function stayOrStop(say: (line: string) => void, follow: boolean): boolean {
  say(adviceFor('AwaitingCredentials'));
  return !follow;
}
