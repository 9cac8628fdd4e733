import { BundleError } from '../../pkg/bundle/index.ts';
import { StoreError } from '../store/index.ts';

/** Whether an error is about the bundle Secret and needs a person. Such messages never contain a key. */
export function isBundleProblem(error: unknown): error is Error {
  return error instanceof BundleError || (error instanceof StoreError && error.path.startsWith('Secret '));
}
