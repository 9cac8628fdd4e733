import { expect, it } from 'vitest';
import { switchedLines } from './switched.ts';

it('asks for another KUBECONFIG in a cluster that hosts its controller, unless the credentials are merged', async () => {
  const target = { kind: 'controller', files: { path: (name) => `/prod/${name}` }, isSelfHosted: async () => true };

  expect((await switchedLines(target)).join()).toContain('export KUBECONFIG=/prod/kubeconfig');
  expect((await switchedLines(target, true)).join()).not.toContain('KUBECONFIG');
});
