import { adviceText } from '../../../api/v1alpha1/index.ts';
import { createClusterView } from '../../operations/cluster-view.ts';
import { type Diagnosis, diagnoseOperation } from '../../operations/explain.ts';
import { continueCommand, findOperation, isUnderWay, type Runner } from '../../operations/operations.ts';
import { refusedOperation } from '../../operations/status/idle-operations.ts';
import type { Explanation } from '../../rotation/ca/explain.ts';
import { readHandOff } from '../../store/owner-steps.ts';
import { clientLines } from '../clients/text.ts';
import { flag, type Invocation } from '../command.ts';
import { handOffLines } from '../credentials/hand-off-text.ts';
import type { ExitName } from '../exit-codes.ts';
import { commandFor, mayReadKeys, openTarget, remedyCommands, runnerOf } from '../open-target.ts';
import { textTable } from '../text-table.ts';
import { operationFactLines } from './get.ts';
import { namedOperation } from './named-operation.ts';

/** How many changes are shown; `-o json` has all that are kept. */
const SHOWN_CHANGES = 15;

/** `ichor operation explain`: prints what the operation would do next, and why. Changes nothing. */
export async function explainOperation(invocation: Invocation): Promise<ExitName> {
  const isStored = flag(invocation.options, 'stored');
  await using cluster = await openTarget(invocation, { names: 'operation', readOnly: true, bundle: !isStored });
  const named = await namedOperation(invocation, cluster);
  const operation = await findOperation(cluster.store, named ?? (await refusedOperation(cluster.store)));
  const holder = (await runnerOf(cluster)) ?? null;
  const { phase, conditions, clients } = operation.status;
  const open =
    operation.status.reason === 'AwaitingCredentials'
      ? handOffLines(invocation, cluster, await readHandOff(cluster.store, operation), 'unwritten')
      : clientLines(operation);
  const stored = [
    ...operationFactLines(operation),
    runnerText(holder),
    '',
    ...(open.length === 0 ? [] : [...open, '']),
    ...historyText(operation.status),
    '',
  ];
  // Print what is stored first, because the cluster may be slow to answer.
  if (invocation.output.format === 'text') invocation.output.say(stored.join('\n'));
  const { clock, connections } = invocation.environment;
  const isLive = !isStored && (await mayReadKeys(cluster));
  const ports = isLive ? { store: cluster.store, connections: await connections(), clock } : undefined;
  using view = ports && createClusterView(ports);
  const { explanation, source } = await diagnoseOperation(operation, ports && view && { ...ports, view });
  const { uid } = operation.metadata;
  const value = { ...explanation, uid, phase, conditions, clients, runner: holder, ...source };
  const advice =
    explanation.remedies.length > 0
      ? adviceText(explanation, remedyCommands(invocation, cluster, operation.metadata.name))
      : explanation.advice;
  // Suggest the resume command only for an unfinished operation. Otherwise it would start another rotation.
  const needsResume = holder === null && isUnderWay(operation) && !operation.spec.paused;
  const resume = commandFor(invocation, cluster, continueCommand(operation).replace('ichor ', ''));
  const text = [
    ...whyText({ ...explanation, advice }, source),
    ...(needsResume ? [`then        No process is running it. To resume it, run: ${resume}`] : []),
  ];
  await invocation.output.result(value, text.join('\n'));
  return 'ok';
}

/**
 * The lines with the operation's state, reason and advice. They are printed last, so that the advice is on the screen
 * however long the history is.
 */
function whyText(explanation: Explanation, source: Diagnosis['source']): string[] {
  const { state, needsSomebody, since, reason, message, advice, effect, next } = explanation;
  return [
    `source      ${source.looked === 'now' ? 'live cluster' : 'stored status'}${source.problem === undefined ? '' : `; cannot read the cluster: ${source.problem}`}`,
    ...(effect === undefined ? [] : [`next step   ${effect}`]),
    ...next.map(({ stage, summary }) => `next stage  ${stage}: ${summary}`),
    `state       ${state}${needsSomebody ? ', action required' : ''}${since === undefined ? '' : `, since ${since}`}`,
    `reason      ${reason}`,
    `message     ${message}`,
    `what to do  ${advice.replaceAll('\n', `\n${' '.repeat(12)}`)}`,
  ];
}

function runnerText(holder: Runner | null): string {
  if (holder !== null && 'controller' in holder)
    return `runner      controller ${holder.controller ?? '(no replica holds the Lease)'}`;
  return holder === null
    ? 'runner      none'
    : `runner      process ${holder.pid} on ${holder.host} since ${holder.since} (${holder.purpose})`;
}

function historyText({ history }: Pick<Explanation, 'history'>): string[] {
  if (history.length === 0) return ['no changes yet'];
  const shown = history.slice(-SHOWN_CHANGES);
  const rows = shown.map(({ time, stage, reason, message }) => [time, stage, reason, message]);
  return [
    `last ${shown.length} ${shown.length === 1 ? 'change' : 'changes'}:`,
    textTable([['TIME', 'STAGE', 'REASON', 'MESSAGE'], ...rows]),
  ];
}
