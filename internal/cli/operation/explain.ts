import { adviceText, type TalosOperation } from '../../../api/v1alpha1/index.ts';
import { createClusterView } from '../../operations/cluster-view.ts';
import { type Diagnosis, diagnoseOperation } from '../../operations/explain.ts';
import { findOperation, isUnderWay, type Runner, resumeCommand } from '../../operations/operations.ts';
import type { Explanation } from '../../rotation/ca/explain.ts';
import { clientLines } from '../clients/text.ts';
import { flag, type Invocation } from '../command.ts';
import type { ExitName } from '../exit-codes.ts';
import { mayReadKeys, openTarget, remedyCommands, runnerOf } from '../open-target.ts';
import { textTable } from '../text-table.ts';
import { factsOf } from './get.ts';

/** How many changes are shown; `-o json` has all that are kept. */
const SHOWN_CHANGES = 15;

/** `ichor operation explain`: what the engine would decide now, as `explain` of the engine words it; nothing is done. */
export async function explainOperation(invocation: Invocation): Promise<ExitName> {
  const isStored = flag(invocation.options, 'stored');
  await using cluster = await openTarget(invocation, { names: 'operation', readOnly: true, bundle: !isStored });
  const operation = await findOperation(cluster.store, invocation.argument);
  const holder = (await runnerOf(cluster)) ?? null;
  const { clock, connections } = invocation.environment;
  const isLive = !isStored && (await mayReadKeys(cluster));
  const ports = isLive ? { store: cluster.store, connections: await connections(), clock } : undefined;
  using view = ports && createClusterView(ports);
  const { explanation, source } = await diagnoseOperation(operation, ports && view && { ...ports, view });
  const { uid } = operation.metadata;
  const { phase, conditions, clients } = operation.status;
  const value = { ...explanation, uid, phase, conditions, clients, runner: holder, ...source };
  const [title = '', ...facts] = factsOf(operation);
  const advice = adviceText(explanation, remedyCommands(invocation, cluster));
  const text = [
    title,
    ...whyText({ ...explanation, advice }, source),
    ...facts,
    runnerText(holder, operation),
    '',
    ...(clients === undefined ? [] : [...clientLines(operation), '']),
    ...historyText(explanation),
  ];
  await invocation.output.result(value, text.join('\n'));
  return 'ok';
}

function whyText(explanation: Explanation, source: Diagnosis['source']): string[] {
  const { state, needsSomebody, since, reason, message, advice, effect, next } = explanation;
  return [
    `state       ${state}${needsSomebody ? ', action required' : ''}${since === undefined ? '' : `, since ${since}`}`,
    `reason      ${reason}`,
    `message     ${message}`,
    `what to do  ${advice.replaceAll('\n', `\n${' '.repeat(12)}`)}`,
    ...(effect === undefined ? [] : [`next step   ${effect}`]),
    ...next.map(({ stage, summary }) => `next stage  ${stage}: ${summary}`),
    `source      ${source.looked === 'now' ? 'live cluster' : 'stored status'}${source.problem === undefined ? '' : `; cannot read the cluster: ${source.problem}`}`,
  ];
}

function runnerText(holder: Runner | null, operation: TalosOperation): string {
  if (holder !== null && 'controller' in holder)
    return `runner      controller ${holder.controller ?? '(no replica holds the Lease)'}`;
  // What is over does not go on: the same command would begin another rotation.
  const next = isUnderWay(operation) && !operation.spec.paused ? `; resume with ${resumeCommand(operation)}` : '';
  return holder === null
    ? `runner      none${next}`
    : `runner      process ${holder.pid} on ${holder.host} since ${holder.since} (${holder.purpose})`;
}

function historyText({ history }: Explanation): string[] {
  if (history.length === 0) return ['no changes yet'];
  const shown = history.slice(-SHOWN_CHANGES);
  const rows = shown.map(({ time, stage, reason, message }) => [time, stage, reason, message]);
  return [
    `last ${shown.length} ${shown.length === 1 ? 'change' : 'changes'}:`,
    textTable([['TIME', 'STAGE', 'REASON', 'MESSAGE'], ...rows]),
  ];
}
