import { create } from '@bufbuild/protobuf';
import { expect, it, vi } from 'vitest';
import { CreateOperationRequestSchema as input } from '../../proto/generated/ichor/v1/service_pb.ts';
import { answerResent } from './resent.ts';

function aRequest(headers: object = {}, name = 'CreateOperation', cluster = 'prod') {
  return {
    method: { name, input },
    message: create(input, { cluster }),
    header: new Headers({ Authorization: 'Bearer a', 'Ichor-Request': '1', ...headers }),
  };
}

it('gives a resent change the response to the original', async () => {
  const call = answerResent()(vi.fn().mockResolvedValueOnce('started').mockRejectedValue(new Error('in progress')));

  expect(await Promise.all([call(aRequest()), call(aRequest())])).toEqual(['started', 'started']);
});

it('runs the copy if the original has failed', async () => {
  const call = answerResent()(vi.fn().mockRejectedValueOnce(new Error('cancelled')).mockResolvedValue('started'));

  await expect(call(aRequest())).rejects.toThrow('cancelled');
  expect(await call(aRequest())).toBe('started');
});

it.each([
  ['another request', aRequest(), aRequest({ 'Ichor-Request': '2' })],
  ['another body under the same ID', aRequest(), aRequest({}, 'CreateOperation', 'staging')],
  ['another user', aRequest(), aRequest({ Authorization: 'Bearer b' })],
  ['a download of credentials', aRequest({}, 'GetCredentials'), aRequest({}, 'GetCredentials')],
])('repeats no response for %s', async (_, first, second) => {
  const call = answerResent()(vi.fn().mockResolvedValueOnce('first').mockResolvedValue('second'));

  expect([await call(first), await call(second)]).toEqual(['first', 'second']);
});
