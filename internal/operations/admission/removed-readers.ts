import { recipientsOf } from '../../../pkg/bundle/sops/metadata.ts';
import { requireSopsFile } from '../../../pkg/bundle/sops/protection.ts';
import { groupsOfRule, namesIn } from '../../../pkg/bundle/sops/readers.ts';
import { printable } from '../../rotation/clients/printable.ts';
import { removalOf } from '../stale/sops-commands.ts';
import { ruleToAdd, sopsRuleOf } from '../stale/sops-rule.ts';
import type { Facts } from './facts.ts';
import type { Refusal } from './move.ts';
import { byHand } from './steps.ts';

/** Refuses to encrypt new secrets for a key that opens the bundle, but that the bundle's SOPS rule does not list. */
export async function removedReaderRefusal({ store }: Pick<Facts, 'store'>): Promise<Refusal | undefined> {
  const document = store.directory === undefined ? undefined : await store.readBundle();
  const rule = document?.encryption === 'sops' ? await sopsRuleOf(document, store.directory) : undefined;
  if (document === undefined || rule === undefined) return undefined;
  const [{ path }, { config, problem }] = [document, rule];
  if (problem !== undefined) {
    return {
      reason: 'BundleUnavailable',
      message: `${config} could not be read (${problem}), so a key that you removed from it may open the new secrets`,
      first: [byHand("Correct that file, or set SOPS_CONFIG to one with the bundle's rule, and then start again.")],
    };
  }
  const groups = groupsOfRule(recipientsOf(requireSopsFile(await document.write(), path), path));
  const [held, listed] = [namesIn(groups), namesIn(rule.groups)];
  const unlisted = held.filter((key) => !listed.includes(key));
  if (unlisted.length === 0) return undefined;
  const extra = listed.filter((key) => !held.includes(key));
  const besides = extra.length > 0 ? `. The rule lists ${inFull(extra)}, which the bundle lacks` : '';
  const removal = removalOf(path, groups, rule);
  const cure = removal
    ? (removal.isByRule && ruleToAdd(rule, document)) || `${removalText(removal.added, extra)} Run: ${removal.command}`
    : `List a safe recipient in the rule in ${config}, in each of its key groups if it has any, and then start again.`;
  return {
    reason: 'BundleUnavailable',
    message: `${inFull(unlisted)} would open the new secrets in ${path}, though not listed in ${config}${besides}`,
    first: [
      byHand(cure),
      byHand(`If the unlisted keys are safe, add them to the rule in ${config}, and then start again.`),
    ],
  };
}

function inFull(keys: readonly string[]): string {
  return printable(keys.join(', '), Number.POSITIVE_INFINITY);
}

function removalText(added: readonly string[], extra: readonly string[]): string {
  if (added.length > 0)
    return `Check that you trust ${inFull(added)}. Replace the unlisted keys, and then start again with both your old and your new private key.`;
  const warning =
    " This adds none of the rule's other keys. If one is your own new key, add it first, or you lose access.";
  return `Remove the unlisted keys from the bundle, and then start again.${extra.length > 0 ? warning : ''}`;
}
