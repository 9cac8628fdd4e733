import { expect, it } from 'vitest';
import { anObservation } from '../../../test/builders/rotation.ts';
import { waitingStatus } from './escalate.ts';
import { asHurried, hurryingResponse } from './hurry.ts';

const ahead = anObservation({ stage: 'Dropping' }).operation;
const admitted = waitingStatus(ahead, { aborts: false, text: 'Ichor finishes it first.' });

it.each([
  ['is admitted, in any words', { message: 'reworded' }, true],
  [
    'was admitted by an earlier release',
    { subject: undefined, message: `waiting for operation ${ahead.metadata.name}. ` },
    true,
  ],
  ['is only queued, in the same words', { subject: {} }, false],
  ['is admitted behind another operation', { subject: { admittedBehind: 'another' } }, false],
])('decides whether to hurry an operation for a leak response that %s', async (_how, change, hurries) => {
  const response = { metadata: {}, spec: { rotation: { compromised: true } }, status: { ...admitted, ...change } };

  expect(await hurryingResponse({ listOperations: async () => [response] }, ahead)).toBe(
    hurries ? response : undefined,
  );
});

it.each([
  [undefined, undefined, 'Rolling'],
  ['System', undefined, 'Rolling'],
  [undefined, 'Needed', 'Needed'],
  ['Needed', undefined, 'Needed'],
  ['Never', undefined, 'Never'],
])('finishes a key rotation under %s, for a leak response under %s, with %s', async (own, theirs, policy) => {
  const spec = { ...ahead.spec, type: 'Rotation', rotation: {}, restartWorkloads: own };
  const response = {
    metadata: {},
    spec: { rotation: { compromised: true }, restartWorkloads: theirs },
    status: admitted,
  };

  const hurried = await asHurried({ listOperations: async () => [response] }, { ...ahead, spec });

  expect(hurried.spec.restartWorkloads).toBe(policy);
});
