import { isAtLeast, type TalosOperation } from '../../../api/v1alpha1/index.ts';
import type { LeftWorkloads } from './left.ts';
import { shownName, workloadNames } from './names.ts';
import { skipAnnotation } from './skip.ts';
import { awaitedStepOf, type Step, stepOf } from './steps.ts';

/** Workloads that may lack the new Kubernetes CA, and what to do about them. */
export interface StaleWorkloads {
  readonly total: number;
  readonly advice: string;
  readonly items: readonly (Step & { readonly owner: string; readonly reason?: string })[];
}

/** The workloads that an operation recorded, or those in `listed`. `undefined` if there are none. */
export function staleWorkloadsOf(
  operation: TalosOperation,
  listed: LeftWorkloads | undefined = withOldCa(operation),
): StaleWorkloads | undefined {
  if (listed === undefined || listed.total === 0) return undefined;
  const annotation = skipAnnotation(operation);
  return {
    total: listed.total,
    advice: listed.awaited ? holdAdvice(listed.awaited, listed.total, annotation) : adviceOf(operation),
    items: listed.owners.map((owner) => {
      const { reason, ...how } = listed.details?.find((each) => each.owner === owner) ?? {};
      const step = listed.awaited?.includes(owner)
        ? awaitedStepOf({ ...how, owner }, annotation)
        : stepOf({ ...how, owner });
      return { owner, ...step, ...(reason && { reason }) };
    }),
  };
}

/** The recorded list, without the workloads that have since been replaced or seen to work. */
function withOldCa({ status: { caRotation } }: TalosOperation): LeftWorkloads | undefined {
  if (caRotation.workloadCheck?.judged === undefined) return caRotation.staleWorkloads;
  const left = caRotation.workloads?.filter(({ hasOldCa }) => hasOldCa) ?? [];
  const details = left.map(({ owner, leftBecause = '', procedure, dataPods }) => ({
    owner,
    reason: leftBecause,
    procedure,
    dataPods,
  }));
  return { total: left.length, owners: left.map(({ owner }) => owner), details };
}

function holdAdvice(awaited: readonly string[], total: number, annotation: string): string {
  const which = awaited.length === total ? 'each' : `each of ${workloadNames(awaited)}`;
  return `Restart them now. After the hand-off, the rotation waits until ${which} has restarted, or has the annotation ${annotation} on its pods.`;
}

function adviceOf({ spec, status }: TalosOperation): string {
  if (spec.rotation?.compromised && isAtLeast(status.stage, 'Issuing'))
    return 'Those that read ca.crt only at startup trust the leaked CA until you restart them.';
  if (isAtLeast(status.stage, 'Issuing'))
    return 'Those that read ca.crt only at startup have no API access until you restart them.';
  const state = status.caRotation.rootCaBundle?.state;
  return state === 'Published' || state === 'Publishing'
    ? 'Restart them now. Those that read ca.crt only at startup will otherwise lose API access in Issuing.'
    : 'Without the root CA bundle, a restart helps only after Issuing has published the new CA.';
}

/** A workload's step as a line that can be pasted into a shell. */
export function stepLine({ owner, reason, command, note }: StaleWorkloads['items'][number]): string {
  // Only a kubectl command names its workload.
  const remark = [!command?.startsWith('kubectl ') && shownName(owner), note].filter(Boolean).join(': ');
  const line =
    command === null
      ? `# ${shownName(owner)}${reason ? ` (${reason})` : ''}: ${note}`
      : `${command}${remark && ` # ${remark}`}`;
  return line.replaceAll(/\p{C}/gu, '?');
}
