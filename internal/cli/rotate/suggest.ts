import { commandFor, type OpenedTarget, type Suggesting } from '../open-target.ts';

/** As `commandFor`, for a command that connects to no node and so rejects `--k8s-endpoint` and `--node-address`. */
export function storeCommandFor({ options, commands }: Suggesting, target: OpenedTarget, words: string): string {
  return commandFor({ options: { identity: options.identity }, commands }, target, words);
}
