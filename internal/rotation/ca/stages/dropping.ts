import { pass } from '../../pass.ts';
import { roll } from '../roll.ts';
import { alongside } from './alongside.ts';
import { enter, proved, type Stage, settled } from './stage.ts';

/** No machine trusts the old certificate authorities any more. */
export const dropping: Stage = {
  summary: 'every node stops trusting the old CA',
  steps: [alongside, pass, roll, proved, settled, enter(() => 'Finalizing')],
};
