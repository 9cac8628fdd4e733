import { join } from 'node:path';
import { expect, it } from 'vitest';
import { openBundle } from '../../../pkg/bundle/index.ts';
import { bundleFixture } from '../../../test/builders/bundle.ts';
import { folderOf } from '../../../test/support/folder.ts';
import { ruleToAdd, sopsRuleOf } from './sops-rule.ts';

it.each([
  ['[', /could not be read.*Correct it/],
  ['[{path_regex: "^(?!apps)"}]', /sops refuses the path_regex/],
  ['[{encrypted_regex: "^(?!crt)"}]', /would leave keys unencrypted/],
  ['[{path_regex: "secrets.(?i)YAML"}]', /^$/],
])('says what to change before a bundle is encrypted by the rules %s', async (rules, advice) => {
  await using folder = await folderOf({ '.sops.yaml': `creation_rules: ${rules}` });
  const bundle = await openBundle(bundleFixture('secrets-v1.14.txt'), { path: join(folder.path, 'secrets.yaml') });

  expect(ruleToAdd(await sopsRuleOf(bundle), bundle) ?? '').toMatch(advice);
});
