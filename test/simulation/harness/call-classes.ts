import type { OperationStatus } from '../../../api/v1alpha1/index.ts';
import type { Fault, FaultPlan, Outcome, PinnedFault } from '../ports/faults.ts';
import type { SimStore } from '../ports/store.ts';

/** A class of mutating calls: all those that the same code makes in the same stage. */
export interface CallClass {
  readonly stage: string;
  readonly isAborting: boolean;
  /** The name of the call in the fault plan. */
  readonly call: string;
  /** The call's name without its object. For a status write, it includes the reason and the changed fields. */
  readonly name: string;
}

/** Chooses the outcome of a call when it is made. `undefined` lets it succeed. */
export type Aim = (call: CallClass) => Outcome | undefined;

/**
 * Lets `aim` choose a fault before every call, and adds each chosen fault to the run's `planned` faults. That list can
 * then reproduce the run without `aim`.
 */
export function aimFaults(store: SimStore, faults: FaultPlan, planned: (Fault | PinnedFault)[], aim: Aim): void {
  let statusWrite = '';
  const open = store.open.bind(store);
  store.open = (process, plan) => {
    const opened = open(process, plan);
    return {
      ...opened,
      updateOperation(operation, change) {
        const { status = operation.status } = change;
        statusWrite = `store status ${status.reason} ${changedFields(operation.status, status).join()}`;
        return opened.updateOperation(operation, change);
      },
    };
  };
  const make = faults.make.bind(faults);
  faults.make = (process, call) => {
    if (process.isDead || process.isSuperseded) return make(process, call);
    const [operation] = store.operations.values();
    const name = call.name === 'store status' ? statusWrite : withoutObjectName(call.name);
    const isAborting = operation?.metadata.deletionTimestamp !== undefined;
    const stage = `${operation?.status.stage ?? 'Done'}${isAborting ? ', aborting' : ''}`;
    const outcome = aim({ stage, isAborting, call: call.name, name });
    if (outcome !== undefined) planned.push({ at: faults.calls.length, outcome });
    return make(process, call);
  };
}

function withoutObjectName(call: string): string {
  return call.replace(/\/namespaces\/[^/]+\//, '/namespaces/*/').replace(/(\/\*\/[^/]+)\/[^/]+/, '$1/*');
}

/** Status fields that only report progress, and never affect what Ichor does next. */
const REPORTS: readonly string[] = ['nodes', 'history', 'lastProgressAt'];

function changedFields(before: OperationStatus, after: OperationStatus): string[] {
  const parts = ['caRotation', 'keyRotation', 'joinRotation', 'repair'] as const;
  const fields = parts.flatMap((part) => {
    const [was, is]: Record<string, unknown>[] = [before[part] ?? {}, after[part] ?? {}];
    return Object.keys({ ...was, ...is }).filter((key) => JSON.stringify(was?.[key]) !== JSON.stringify(is?.[key]));
  });
  return [...new Set([...(before.stage === after.stage ? [] : ['stage']), ...fields])]
    .filter((each) => !REPORTS.includes(each))
    .sort();
}
