import type { BundleDocument } from '../../pkg/bundle/index.ts';
import { mendGitAdvice, type TrackedFile, untrackAdvice, untrackCommand } from '../store/directory/tracked-text.ts';
import type { ClusterStore } from '../store/index.ts';
import { encryptAgainCommand, encryptCommand } from './stale/sops-commands.ts';
import { ruleToAdd, sopsRuleOf } from './stale/sops-rule.ts';

/** The ways to keep the keys of tracked files out of git, best first. Each is enough for all the files. */
export async function waysOutOfGit(
  store: Pick<ClusterStore, 'directory' | 'kept' | 'readBundle'>,
  files: readonly TrackedFile[],
  then: string,
): Promise<[string, ...string[]]> {
  const bundle = files.find(({ path }) => path === store.kept?.bundlePath);
  const others = files.filter((file) => file !== bundle);
  const encrypting = bundle && (await encryptAdvice(await store.readBundle(), bundle, others, then));
  const mending = mendGitAdvice(files, then);
  // Without git, the other files cannot be untracked.
  if (mending !== undefined) return encrypting && others.length === 0 ? [encrypting, mending] : [mending];
  const untracking = untrackAdvice(files, then, bundle?.path);
  return encrypting ? [encrypting, untracking] : [untracking];
}

async function encryptAdvice(
  document: BundleDocument,
  { path, gaps }: TrackedFile,
  others: readonly TrackedFile[],
  then: string,
): Promise<string> {
  const untrack = others.length > 0 ? [untrackCommand(others)] : [];
  const rest = `${others.length > 0 ? ', untrack the other files' : ''}, commit and push, and then ${then}.`;
  // Git's index may still have the plain bundle.
  if (document.encrypted && gaps === undefined) return [`Add the encrypted bundle${rest}`, ...untrack].join(' Run: ');
  const found = await sopsRuleOf(document);
  const rule = found?.groups.flat().length ? found : undefined;
  const lacking = rule && ruleToAdd(rule, document);
  if (lacking !== undefined) return `Encrypt the bundle. ${lacking}`;
  if (gaps === undefined)
    return `Encrypt the bundle${rest} Run: ${[encryptCommand(path, rule?.config), ...untrack].join(' && ')}`;
  if (rule !== undefined)
    return `Encrypt the bundle again${rest} Run: ${[encryptAgainCommand(path, rule), ...untrack].join(' && ')}`;
  return `First give the bundle a rule in ${found?.config ?? '.sops.yaml'} that lists its recipients and has no ${gaps.rule.split(':')[0]}. Then repeat this command, which says how to encrypt the bundle again.`;
}
