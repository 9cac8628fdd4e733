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

it('a lab node sees a change in its service account config when a value differs, but not when fields are reordered', () => {
  const before = withServiceAccount('privateKey: a, issuerURL: b');

  expect(withServiceAccount('issuerURL: b, privateKey: a')).toEqual(before);
  expect(withServiceAccount('issuerURL: b, privateKey: c')).not.toEqual(before);
});
