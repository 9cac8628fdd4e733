import { hash } from 'node:crypto';
import { toJsonString } from '@bufbuild/protobuf';
import type { Interceptor } from '@connectrpc/connect';
import { RIGHTS } from './access/rights.ts';

const REMEMBERED_CALLS = 64;

/**
 * Answers a change that arrives twice, with the same body and `Ichor-Request` header, with the result of the first, if
 * that succeeds. A browser resends a request whose connection was dropped, and the original would get the copy refused.
 */
export function answerResent(): Interceptor {
  const calls = new Map<string, ReturnType<ReturnType<Interceptor>>>();
  return (next) => (request) => {
    if (request.stream) return next(request);
    const { header, method, message } = request;
    const id = header.get('Ichor-Request');
    if (id === null || !Object.hasOwn(RIGHTS, method.name) || method.name === 'PlanOperation') return next(request);
    // With the token in the key, nobody gets the response to another user's call.
    const key = hash(
      'sha256',
      JSON.stringify([header.get('Authorization'), method.name, id, toJsonString(method.input, message)]),
    );
    const call = calls.get(key)?.catch(() => next(request)) ?? next(request);
    calls.set(key, call);
    const [oldest = ''] = calls.keys();
    if (calls.size > REMEMBERED_CALLS) calls.delete(oldest);
    return call;
  };
}
