import { expect, it } from 'vitest';
import { KubeError } from '../../pkg/kube/transport/errors.ts';
import { connectFailure } from '../../pkg/kube/transport/failure.ts';
import { TalosError } from '../../pkg/talos/errors.ts';
import { readingOf } from './unknown.ts';

const coded = (code: string): Error => Object.assign(new Error('any words'), { code });
const talos = (kind: TalosError['kind'], cause?: unknown, detail = 'any words') =>
  new TalosError({ kind, machine: 'cp1', call: 'Version', outcome: 'not-done', detail, cause });
const kube = (kind: KubeError['kind'], cause?: unknown) =>
  new KubeError({ kind, server: 'https://cp1', doing: 'list', found: 'any words', outcome: 'not-done', cause });

it.each([
  ['a Talos call past its deadline', talos('timeout'), true],
  ['a connection that timed out, on every route', talos('unreachable', talos('unreachable', coded('ETIMEDOUT'))), true],
  ['a refused connection', talos('unreachable', coded('ECONNREFUSED')), undefined],
  ['an error that only quotes a timeout', talos('unreachable', undefined, 'no answer within 5 s'), undefined],
  ['a Kubernetes call past its deadline', kube('timeout'), true],
  [
    'an API server without a TCP connection in time',
    kube('unreachable', connectFailure('deadline', { connected: false, trust: [], connectDeadlineMs: 1 })),
    true,
  ],
])('tells whether this is a timeout: %s', async (_what, error, timedOut) => {
  const reading = await readingOf(() => Promise.reject(error));

  expect(reading).toEqual({ known: false, why: 'unreachable', message: error.message, timedOut });
});
