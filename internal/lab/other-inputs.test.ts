import { expect, it } from 'vitest';
import { otherInputs } from './other-inputs.ts';

const withServiceAccount = (fields) =>
  otherInputs(`version: v1alpha1
machine: {type: controlplane}
cluster: {}
---
apiVersion: v1alpha1
kind: KubeServiceAccountConfig
issuer: {${fields}}
`);

it('otherInputs ignores the order of config fields, but not their values', () => {
  const before = withServiceAccount('privateKey: a, issuerURL: b');

  expect(withServiceAccount('issuerURL: b, privateKey: a')).toEqual(before);
  expect(withServiceAccount('issuerURL: b, privateKey: c')).not.toEqual(before);
});
