import {
  type EvacuationStatus,
  rolloutOf,
  type TalosOperation,
  targetsOfOperation,
} from '../../../api/v1alpha1/index.ts';
import { shortFingerprint } from '../../../pkg/pki/index.ts';
import { findOperation } from '../../operations/operations.ts';
import type { Invocation } from '../command.ts';
import type { ExitName } from '../exit-codes.ts';
import { keyFacts } from '../keys/text.ts';
import { openTarget } from '../open-target.ts';
import { namedOperation } from './named-operation.ts';

/** `ichor operation get` */
export async function getOperation(invocation: Invocation): Promise<ExitName> {
  await using cluster = await openTarget(invocation, { names: 'operation', readOnly: true, bundle: false });
  const operation = await findOperation(cluster.store, await namedOperation(invocation, cluster));
  const { reason, message } = operation.status;
  const text = [...operationFactLines(operation), `reason      ${reason}`, `message     ${message}`];
  await invocation.output.result(operation, text.join('\n'));
  return 'ok';
}

/** The details of an operation, one per line, without the reason for its current state. */
export function operationFactLines({ metadata, spec, status }: TalosOperation): string[] {
  const { caRotation } = status;
  const { stageStartedAt } = rolloutOf(status);
  return [
    `operation   ${metadata.name} (uid ${metadata.uid})`,
    `targets     ${targetsOfOperation({ spec, status }).join(', ') || 'none yet'}`,
    `phase       ${status.phase}${spec.paused && status.phase !== 'Paused' ? ', paused' : ''}${metadata.deletionTimestamp === undefined ? '' : ', being deleted'}`,
    `stage       ${status.stage}${stageStartedAt === undefined ? '' : ` since ${stageStartedAt}`}`,
    ...caRotation.certificates.map(
      (each) => `CA          ${each.name}: ${shortFingerprint(each.old)} -> ${shortFingerprint(each.new)}`,
    ),
    ...(status.keyRotation ? keyFacts(status.keyRotation) : []).map(
      ([label, value]) => label.toLowerCase().padEnd(12) + value,
    ),
    ...(caRotation.etcdRebooting === undefined ? [] : [`rebooting   ${caRotation.etcdRebooting}`]),
    ...(caRotation.etcdDraining === undefined ? [] : [`draining    ${caRotation.etcdDraining}`]),
    ...(spec.evacuationHook === undefined ? [] : [`hook        ${spec.evacuationHook}, around each reboot`]),
    ...(caRotation.evacuation === undefined ? [] : [`evacuation  ${evacuationText(caRotation.evacuation)}`]),
    `created     ${metadata.creationTimestamp}`,
    ...(status.completedAt === undefined ? [] : [`completed   ${status.completedAt}`]),
  ];
}

/** Formats the state of an evacuation hook call, such as `cp1: evacuate since …: NotYet, exit code 75`. */
function evacuationText({ machine, call, since, answer }: EvacuationStatus): string {
  const said = answer === undefined ? 'no answer yet' : `${answer.outcome}, ${answer.found}`;
  return `${machine}: ${call} since ${since}: ${said}`;
}
