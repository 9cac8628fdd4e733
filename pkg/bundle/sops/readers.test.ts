import { expect, it } from 'vitest';
import { configuredRule, groupsOfRule, namesIn, refusedPathRegex } from './readers.ts';

const keysIn = (text: string) => namesIn(groupsOfRule(configuredRule(Buffer.from(text), 'talos/secrets.sops.yaml')));

it.each([
  ['- age: >-\n    age1a,\n    age1b', ['age1a', 'age1b']],
  ['- age: [age1a, ssh-ed25519 AAAA me@host]', ['age1a', 'ssh-ed25519 AAAA']],
  ['- pgp: ab12 cd34,EF56!', ['AB12CD34', 'EF56!']],
  [
    '- {path_regex: ^apps/, age: &a age1a}\n- {path_regex: ^talos/, age: [*a, age1b]}\n- age: age1c',
    ['age1a', 'age1b'],
  ],
  ["- {path_regex: '(?i)\\.YAML\\z', age: age1a}", ['age1a']],
  ['- {age: age1unused, key_groups: [{age: [age1a]}, {merge: [{pgp: [AB]}]}]}', ['age1a', 'AB']],
  ['- kms: arn:aws:kms:key/1+arn:aws:iam:role', ['arn:aws:kms:key/1']],
  ['- key_groups: [{kms: [{arn: "arn:aws:kms:key/1", role: r}]}]', ['arn:aws:kms:key/1']],
  ['- azure_keyvault: https://v.example/keys/k/1', ['https://v.example/keys/k']],
  ['- key_groups: [{azure_keyvault: [{vaultUrl: "https://v.example", key: k}]}]', ['https://v.example/keys/k']],
  ['- {path_regex: ^apps/, age: age1a}', []],
  ['', []],
])('reads the keys of the rules %j', (rules, keys) => {
  expect(keysIn(`\uFEFFcreation_rules:\r\n${rules}\n`)).toEqual(keys);
});

it.each([
  ['[', /YAML/],
  ['[{path_regex: "("}]', /regular expression/],
  ['[{path_regex: "[[:alpha:]]"}]', /not supported/],
])('rejects the rules %s', (rules, message) => {
  expect(() => keysIn(`creation_rules: ${rules}`)).toThrow(message);
});

it.each([
  ['[{path_regex: "^(?!talos)"}, {}]', '^(?!talos)'],
  ['[{path_regex: "^talos"}, {path_regex: "(?=a)"}]', undefined],
])('finds the expression at which sops fails in the rules %s', (rules, regex) => {
  expect(refusedPathRegex(Buffer.from(`creation_rules: ${rules}`), 'talos/secrets.sops.yaml')).toBe(regex);
});
