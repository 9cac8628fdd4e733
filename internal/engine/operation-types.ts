import type { OperationSpec, TalosOperation } from '../../api/v1alpha1/index.ts';
import { caRotationType } from './ca-rotation.ts';
import { keyRotationType } from './key-rotation.ts';
import type { OperationType } from './operation-type.ts';

const TYPES: Readonly<Record<OperationSpec['type'], OperationType>> = {
  CARotation: caRotationType,
  KeyRotation: keyRotationType,
};

/** The implementation of an operation's type. */
export function typeOf({ spec }: Pick<TalosOperation, 'spec'>): OperationType {
  return TYPES[spec.type];
}
