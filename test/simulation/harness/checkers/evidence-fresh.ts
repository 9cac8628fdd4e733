import type { OperationStage } from '../../../../api/v1alpha1/index.ts';
import type { Checker } from '../run.ts';
import { required } from './material.ts';

/** The Talos API reads with which Ichor verifies that a node has completed a stage. */
const PROOFS = ['Get BootIDs', 'Get MachineConfigs', 'ServiceList', 'Get KubeletSecrets.secrets.talos.dev'];

/**
 * Checks invariant S9: from Accepting to Dropping, Ichor leaves a stage only after it has read every node in that same
 * reconcile.
 */
export function evidenceFresh(): Checker {
  let stage: OperationStage = 'Pending';
  return {
    property: 'S9 evidence',
    wrote(moment) {
      const { latest, log } = moment;
      const from = stage;
      stage = latest.status.stage;
      if (from === stage || from === 'Pending' || from === 'Finalizing') return undefined;
      const began = log.entered.get(stage) ?? Number.POSITIVE_INFINITY;
      for (const { name } of required(moment)) {
        const call = PROOFS.find((each) => (log.reads.get(name)?.get(each)?.at ?? -1) < began);
        if (call !== undefined) return `${from} was left for ${stage} without a new ${call} of ${name}`;
      }
      return undefined;
    },
  };
}
