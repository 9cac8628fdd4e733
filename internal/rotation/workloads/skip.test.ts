import { expect, it } from 'vitest';
import { SKIP_RESTART_ANNOTATION } from '../../../api/v1alpha1/index.ts';
import { flagsOf } from '../../../pkg/kube/workloads/pod-traits.ts';
import { isSkippedIn } from './skip.ts';

const rotationTo = (fingerprint: string) => ({
  metadata: { uid: '' },
  status: { caRotation: { certificates: [{ name: 'kubernetes', new: fingerprint }] } },
});

it.each([
  ['for-3f9c2a71b04e', [true, false]],
  ['for-3f9c2a71b04e.', [true, false]],
  ['FOR-3F9C2A71B04E', [true, false]],
  [' "for-3f9c2a71b04e" ', [true, false]],
  ['for-3f', [false, false]],
  ['for-', [false, false]],
  ['for-now', [false, false]],
  ['forever', [true, true]],
  ['true', [true, true]],
])('counts the value %j in its own rotation and in the next: %j', (value, counts) => {
  const flags = flagsOf({ annotations: { [SKIP_RESTART_ANNOTATION]: value } });
  const rotations = ['3f9c2a71b04e5d6c', '3f00000000000000'].map(rotationTo);

  expect(rotations.map((each) => isSkippedIn(each, flags))).toEqual(counts);
});
