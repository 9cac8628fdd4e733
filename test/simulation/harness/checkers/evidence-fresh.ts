import { KEY_TARGETS, type OperationStage } from '../../../../api/v1alpha1/index.ts';
import type { Checker, Moment } from '../run.ts';
import { readable } from './material.ts';
import { rotatedBy } from './targets.ts';

const KEYS: readonly string[] = KEY_TARGETS;

/** Readings that the proofs of a stage are made of, over the machine's own API. */
const PROOFS = ['Get BootIDs', 'Get MachineConfigs', 'ServiceList', 'Get KubeletSecrets.secrets.talos.dev'];

/** S9: whatever a stage is left on was read in that very look. A look takes time only where answers are slow. */
export function evidenceFresh(): Checker {
  let stage: OperationStage = 'Pending';
  let uid: string | undefined;
  return {
    property: 'S9 evidence',
    check(moment) {
      const { operation } = moment;
      if (operation === undefined) return undefined;
      if (operation.metadata.uid !== uid) stage = 'Pending';
      uid = operation.metadata.uid;
      const now = operation.status.stage;
      if (now === stage) return undefined;
      const from = stage;
      stage = now;
      // A rotation of keys alone ends without the nodes once its last verification has passed.
      if (now === 'Done' && rotatedBy(moment.scenario).every((target) => KEYS.includes(target))) return undefined;
      // Pending proves nothing of machines: what the preflight saw is asked again before anybody is told.
      return from === 'Pending' ? undefined : unread(moment, from);
    },
  };
}

/** Nothing is entered on what was known from before: every machine was read in the boot that it is in. */
function unread(moment: Moment, from: OperationStage): string | undefined {
  const { faults, operation } = moment;
  const stage = operation?.status.stage ?? from;
  const at = faults.log.entered.get(stage) ?? Number.POSITIVE_INFINITY;
  for (const machine of readable(moment, stage)) {
    const reads = faults.log.reads.get(machine.name);
    for (const call of PROOFS) {
      const read = reads?.get(call);
      // Read again since, it was not read less before.
      const isFresh = read !== undefined && read.at >= at && read.bootId === machine.bootId;
      if (!isFresh) return `${from} was left for ${stage} without ${call} of ${machine.name} now`;
    }
  }
  return undefined;
}
