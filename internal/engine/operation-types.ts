import type { OperationSpec, TalosOperation } from '../../api/v1alpha1/index.ts';
import { caRotationType } from './ca-rotation.ts';
import type { OperationType } from './operation-type.ts';

const TYPES: Readonly<Partial<Record<OperationSpec['type'], OperationType>>> = { CARotation: caRotationType };

/** The implementation of an operation's type. */
export function typeOf({ spec }: Pick<TalosOperation, 'spec'>): OperationType {
  const type = TYPES[spec.type];
  if (type === undefined) throw new Error(`this engine cannot run a ${spec.type}`);
  return type;
}
