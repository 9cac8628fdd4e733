import { expect, it } from 'vitest';
import { anObservation } from '../../../test/builders/rotation.ts';
import { mlDsaProblems } from './ml-dsa.ts';
import { changesTalosKeyType } from './targets.ts';

const change = (old: string, fresh: string, keepsLabel = true) => ({
  ...{ target: 'talos', field: 'certs.os.crt', keepsLabel },
  ...{ old: { algorithm: old }, new: { algorithm: fresh } },
});

it.each([
  ['the same parameter set and label', change('ml-dsa-65', 'ml-dsa-65'), false],
  ['another label', change('ml-dsa-65', 'ml-dsa-65', false), true],
  ['another parameter set', change('ml-dsa-65', 'ml-dsa-87'), true],
  ['ECDSA', change('ml-dsa-65', 'ecdsa-p384', false), false],
])('an ML-DSA Talos CA that changes to %s must be rotated alone only if the new key is unproven', (_, ca, isAlone) => {
  const problemsWith = (targets) => mlDsaProblems(anObservation({ targets }), { cas: [ca] });

  expect(problemsWith(['talos'])).toEqual([]);
  expect(problemsWith(['talos', 'etcd'])).toMatchObject(
    isAlone ? [{ problem: expect.stringContaining('--only talos') }] : [],
  );
});

it.each([
  ['some may be missing: no API server', { machinesIncomplete: 'no API server' }],
  ['w9 could not be read', { unlisted: { known: true, value: [{ name: 'w9', answers: true }] } }],
])('the first ML-DSA key is refused if %s', (why, more) => {
  const observation = { ...anObservation({ targets: ['talos'] }), machines: [], ...more };

  expect(mlDsaProblems(observation, { cas: [change('ed25519', 'ml-dsa-44')] })).toMatchObject([
    { problem: expect.stringContaining(why) },
  ]);
});

it("another parameter set is another key type, because trustd cannot sign a worker's request with it", () => {
  expect(changesTalosKeyType(change('ml-dsa-44', 'ml-dsa-65'))).toBe(true);
  expect(changesTalosKeyType(change('ecdsa-p256', 'ecdsa-p384'))).toBe(false);
});
