import { resolve } from 'node:path';
import type { BundleDocument } from '../../../pkg/bundle/index.ts';
import { gapsUnder, withoutSelectors } from '../../../pkg/bundle/sops/coverage.ts';
import {
  configuredRule,
  groupsOfRule,
  nameForRules,
  refusedPathRegex,
  sopsConfigFor,
} from '../../../pkg/bundle/sops/readers.ts';
import { readLimited, readProblem } from '../../../pkg/files/index.ts';
import { decodeLossy, type Mapping, YAML_LIMITS } from '../../../pkg/yaml/index.ts';
import { printable } from '../../rotation/clients/printable.ts';
import { keysIn } from '../../store/directory/tracked-keys.ts';
import { readOrigin } from '../import/origin.ts';
import type { CreationRule } from './sops-commands.ts';

/** A rule of the owner's SOPS config. */
export interface SopsRule extends CreationRule {
  /** The rule as the config has it. */
  readonly fields: Mapping;
  /** Why the config could not be read. The rule then has no keys. */
  readonly problem?: string;
  /** A `path_regex` that Ichor can read, but at which sops fails. */
  readonly refusedRegex?: string | undefined;
}

/**
 * The rule that matches the bundle, in `SOPS_CONFIG` or the nearest `.sops.yaml`. If none does and the bundle was imported
 * into `directory`, the rule of its source applies.
 */
export async function sopsRuleOf(
  { path, sopsConfig }: Pick<BundleDocument, 'path' | 'sopsConfig'>,
  directory?: string,
): Promise<SopsRule | undefined> {
  const own = await ruleFor(resolve(path), sopsConfig);
  if (own !== undefined || directory === undefined) return own;
  const source = (await readOrigin(directory))?.path;
  return source === undefined ? undefined : ruleFor(resolve(source), sopsConfig);
}

/**
 * Says how to change the config first, if it cannot be used or this rule would leave a key of the bundle unencrypted. sops
 * may succeed all the same, so print no command that encrypts by that rule.
 */
export function ruleToAdd(found: SopsRule, bundle: BundleDocument): string | undefined {
  const { config, matched, fields, problem, refusedRegex } = found;
  if (problem !== undefined) return `${config} could not be read (${problem}). Correct it, and repeat this command.`;
  if (refusedRegex !== undefined)
    return `sops refuses the path_regex ${printable(refusedRegex)} in ${config}, because Go has no lookarounds or backreferences. Correct it, and repeat this command.`;
  const gaps = gapsUnder(fields, decodeLossy(bundle.expose()), keysIn(bundle.expose()));
  if (gaps === undefined) return undefined;
  const pattern = `^${nameForRules(config, matched).replaceAll(/[$()*+.?[\\\]^{|}]/g, '\\$&')}$`;
  const rule = JSON.stringify({ ...withoutSelectors(fields), path_regex: pattern });
  return printable(
    `The bundle's rule in ${config} (${gaps.rule}) would leave keys unencrypted. Repeat this command once you have put this rule first in creation_rules: ${rule}`,
    Number.POSITIVE_INFINITY,
  );
}

async function ruleFor(matched: string, config = sopsConfigFor(matched)): Promise<SopsRule | undefined> {
  if (config === undefined) return undefined;
  try {
    const [bytes, name] = [await readLimited(config, YAML_LIMITS.bytes), nameForRules(config, matched)];
    const fields = configuredRule(bytes, name);
    return (
      fields && { config, matched, fields, groups: groupsOfRule(fields), refusedRegex: refusedPathRegex(bytes, name) }
    );
  } catch (error) {
    return { config, matched, fields: {}, groups: [], problem: printable(readProblem(error)) };
  }
}
