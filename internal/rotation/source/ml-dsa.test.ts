import { expect, it } from 'vitest';
import { anObservation } from '../../../test/builders/rotation.ts';
import { mlDsaProblems } from './ml-dsa.ts';
import { changesTalosKeyType } from './targets.ts';

const change = (old: string, fresh: string) => ({
  ...{ target: 'talos', field: 'certs.os.crt' },
  ...{ old: { algorithm: old }, new: { algorithm: fresh } },
});

it('an ML-DSA Talos CA may change its parameter set together with other secrets', () => {
  const observation = anObservation({ targets: ['talos', 'etcd'] });

  expect(mlDsaProblems(observation, { cas: [change('ml-dsa-65', 'ml-dsa-87')] })).toEqual([]);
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

it('another parameter set is another key type, unlike another curve', () => {
  expect(changesTalosKeyType(change('ml-dsa-44', 'ml-dsa-65'))).toBe(true);
  expect(changesTalosKeyType(change('ecdsa-p256', 'ecdsa-p384'))).toBe(false);
});
