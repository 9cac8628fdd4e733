import { basename } from 'node:path';
import { TARGETS, type Target } from '../../../api/v1alpha1/index.ts';
import { secretsInBundle } from '../../../internal/engine/leaks/held.ts';
import type { Command } from './checks/facts.ts';
import { OWN_BUNDLES } from './cluster.ts';

/** The name of the user's bundle in `--to`, such as `own-1`. */
export function sourceOf(args: readonly string[]): string | undefined {
  return /^own-\d/.exec(basename(optionIn(args, '--to') ?? ''))?.[0];
}

export function commandOf(
  args: readonly string[],
  intent: Partial<Pick<Command, 'isOwn' | 'isAdvised' | 'isStopped'>> = {},
): Command {
  const list = (flag: string): string[] => optionIn(args, flag)?.split(',') ?? [];
  const own = OWN_BUNDLES[Number(sourceOf(args)?.at(-1))];
  const isAll = args.includes('--all') || (own !== undefined && !args.includes('--only'));
  return {
    name: args.slice(0, 2).join(' '),
    targets: isAll ? TARGETS : (list('--only') as Target[]),
    given: own && secretsInBundle(own),
    isCompromised: args.includes('--compromised'),
    isDryRun: args.includes('--dry-run'),
    excluded: list('--exclude-node'),
    approved: list('--approve-node'),
    isOwn: intent.isOwn === true,
    isAdvised: intent.isAdvised === true,
    isStopped: intent.isStopped === true,
  };
}

/** The flags to add so that a command runs without prompting. */
export function unattended({ name, isDryRun }: Command, args: readonly string[], follows: boolean): string[] {
  if (isDryRun) return [];
  const asks = /^(cluster (rotate|register)|config apply|operation (abort|retire-node))/.test(name);
  const rotating = name.startsWith('cluster rotate') && follows && !args.includes('--follow');
  return [...(asks && !args.includes('--yes') ? ['--yes'] : []), ...(rotating ? ['--follow'] : [])];
}

function optionIn(args: readonly string[], flag: string): string | undefined {
  return args.includes(flag) ? args[args.indexOf(flag) + 1] : undefined;
}
