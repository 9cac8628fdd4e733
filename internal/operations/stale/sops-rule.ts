import { resolve } from 'node:path';
import type { BundleDocument } from '../../../pkg/bundle/index.ts';
import { configuredGroups, nameForRules, sopsConfigFor } from '../../../pkg/bundle/sops/readers.ts';
import { readLimited, readProblem } from '../../../pkg/files/index.ts';
import { YAML_LIMITS } from '../../../pkg/yaml/index.ts';
import { printable } from '../../rotation/clients/printable.ts';
import { readOrigin } from '../import/origin.ts';
import type { CreationRule } from './sops-commands.ts';

/** A rule of the owner's SOPS config. */
export interface SopsRule extends CreationRule {
  /** Why the config could not be read. The rule then has no keys. */
  readonly problem?: string;
}

/**
 * The rule that matches the bundle, in `SOPS_CONFIG` or the nearest `.sops.yaml`. If none does and the bundle was imported
 * into `directory`, the rule of its source applies.
 */
export async function sopsRuleOf(
  { path, sopsConfig }: BundleDocument,
  directory?: string,
): Promise<SopsRule | undefined> {
  const own = await ruleFor(resolve(path), sopsConfig);
  if (own !== undefined || directory === undefined) return own;
  const source = (await readOrigin(directory))?.path;
  return source === undefined ? undefined : ruleFor(resolve(source), sopsConfig);
}

async function ruleFor(matched: string, config = sopsConfigFor(matched)): Promise<SopsRule | undefined> {
  if (config === undefined) return undefined;
  try {
    const groups = configuredGroups(await readLimited(config, YAML_LIMITS.bytes), nameForRules(config, matched));
    return groups && { config, matched, groups };
  } catch (error) {
    return { config, matched, groups: [], problem: printable(readProblem(error)) };
  }
}
