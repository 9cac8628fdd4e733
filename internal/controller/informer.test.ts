import { resolve } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { expect, it, vi } from 'vitest';
import { TALOS_OPERATION } from '../../api/v1alpha1/resources/index.ts';
import { KubeError } from '../../pkg/kube/index.ts';
import { startInformer } from './informer.ts';

it('says once where the packaged CRDs are, and starts when they are installed', async () => {
  const stop = new AbortController();
  const warn = vi.fn();
  let lists = 0;
  const client = {
    async request({ doing }) {
      if (++lists > 3) return { metadata: { resourceVersion: '1' }, items: [] };
      throw new KubeError({ kind: 'discovery', status: 404, server: 'test', doing, found: '404', outcome: 'not-done' });
    },
    watch: () => new ReadableStream(),
  };
  const clock = { sleep: () => setImmediate() };

  await startInformer(TALOS_OPERATION, { client, clock, log: { warn }, signal: stop.signal }).synced;
  stop.abort();

  expect(warn.mock.calls).toEqual([[expect.stringContaining(resolve('charts/ichor/crds'))]]);
});
