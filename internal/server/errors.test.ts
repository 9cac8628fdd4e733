import { Code } from '@connectrpc/connect';
import { expect, it, vi } from 'vitest';
import { connectErrorOf } from './errors.ts';

it.each([
  ['ERR_STREAM_DESTROYED', Code.Canceled, 0],
  ['EIO', Code.Internal, 1],
])('logs an unexpected error unless the caller has left (%s)', (code, expected, warnings) => {
  const warn = vi.fn();

  expect(connectErrorOf(Object.assign(new Error('cannot write'), { code }), { warn }, false).code).toBe(expected);
  expect(warn).toHaveBeenCalledTimes(warnings);
});
