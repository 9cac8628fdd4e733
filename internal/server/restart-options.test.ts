import { expect, it } from 'vitest';
import { requestOf } from './plan.ts';

const given = (fields) => requestOf({ caTargets: [], keyTargets: [], targets: ['kubernetes'], ...fields }, 1).given;

it('passes the restart policy and the skipped workloads of an API request to the spec', () => {
  expect(given({ restartPolicy: '', skipWorkloads: [] })).toEqual({});
  expect(given({ restartWorkloads: true })).toEqual({ restartWorkloads: 'Rolling' });
  expect(given({ restartPolicy: 'needed', skipWorkloads: ['a/b'] })).toEqual({
    restartWorkloads: 'Needed',
    skipWorkloads: ['a/b'],
  });
});

it.each([
  [{ restartPolicy: 'some' }, 'unknown policy "some"'],
  [{ restartPolicy: 'Needed', restartWorkloads: true }, 'only one of them'],
  [{ restartPolicy: 'System', compromised: true }, 'cannot be combined'],
  [{ skipWorkloads: [''] }, 'at most 500 workloads'],
])('refuses the API request %j', (fields, message) => {
  expect(() => given(fields)).toThrow(message);
});

it('passes the choice of reboots to the spec, only if there is one', () => {
  expect(given({ reboots: '' })).toEqual({});
  expect(given({ reboots: 'needed' })).toEqual({ reboots: 'Needed' });
  expect(() => given({ reboots: 'never' })).toThrow('reboots: unknown value "never"');
});
