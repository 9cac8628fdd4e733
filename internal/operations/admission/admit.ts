import { observeNodes } from '../status/observe-nodes.ts';
import { credentialsRefusal } from './credentials.ts';
import { exportRefusal } from './export.ts';
import type { Facts } from './facts.ts';
import type { Move, Refusal } from './move.ts';
import { abortRefusal, resumeRefusal } from './operation.ts';
import { repairRefusal, replacementRefusal } from './repair.ts';
import { rotationRefusal } from './rotation.ts';
import { laterOperationRefusal, storeNotCurrent } from './store.ts';

/** Returns why a requested action is refused, if it is. Changes nothing. Every entry point calls this first. */
export async function admit(move: Move, facts: Facts): Promise<Refusal | undefined> {
  const later = move.kind === 'export' || move.kind === 'backup' ? undefined : await laterOperationRefusal(facts);
  if (later !== undefined) return later;
  switch (move.kind) {
    case 'rotate':
      return rotationRefusal(move, facts);
    case 'repair':
      return repairRefusal(move, facts);
    case 'replace-expired':
      return replacementRefusal(move, facts);
    case 'resume':
      return resumeRefusal(move, facts);
    case 'abort':
      return abortRefusal(move, facts);
    case 'backup':
      // Refuse a backup from an outdated store. Its bundle lacks the encryption key in use, and the snapshot would be
      // encrypted with an old cluster secret that may have leaked.
      return storeNotCurrent(facts, (await observeNodes(facts.view, facts.clock.now())).machines, 'backup');
    case 'export':
      return exportRefusal(facts);
    case 'credentials':
      return credentialsRefusal(move, facts);
  }
}
