import type { Invocation } from '../command.ts';
import { commandFor, type Target } from '../open-target.ts';

/** As `commandFor`, for a command that connects to no node and so rejects `--k8s-endpoint` and `--node-address`. */
export function storeCommandFor({ options }: Pick<Invocation, 'options'>, target: Target, words: string): string {
  return commandFor({ options: { identity: options.identity } }, target, words);
}
