import { keyContextOf } from '../rotation/keys/context.ts';
import { decideKeys } from '../rotation/keys/decide.ts';
import { actOnKeys } from './keys/act.ts';
import { observeKeys } from './keys/observe.ts';
import { reportKeys } from './keys/report.ts';
import type { OperationType } from './operation-type.ts';

/** The rotation of the encryption key and the service-account key, as the reconcile loop runs it. */
export const keyRotationType: OperationType = {
  observe: observeKeys,
  decide: decideKeys,
  act: (actor, effect) => actOnKeys({ ...actor, context: keyContextOf(actor.observed.observation) }, effect),
  report: (update) => reportKeys(keyContextOf(update.observation), update),
};
