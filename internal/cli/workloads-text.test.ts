import { expect, it } from 'vitest';
import { anOperation } from '../../test/builders/rotation.ts';
import { staleWorkloadsOf } from '../rotation/workloads/listed.ts';
import { workloadOptionsOf } from './workload-options.ts';
import { outcomeLines } from './workloads-text.ts';

it('suggests `kubectl rollout restart` for a workload only if its name is safe to paste into a shell', () => {
  const owners = ['shop/StatefulSet/db', 'shop/Pod/debug', 'shop/DaemonSet/a;\nb'];

  const stale = staleWorkloadsOf(anOperation({ stage: 'Done', status: { staleWorkloads: { total: 5, owners } } }));

  expect(outcomeLines(undefined, stale)[0].split('\n  ').slice(1)).toEqual([
    '  kubectl -n shop rollout restart statefulset/db --field-manager=flux-client-side-apply',
    '  # shop/Pod/debug: recreate its pods',
    '  # shop/DaemonSet/a;?b: recreate its pods',
    '  # and 2 more: ichor cluster status lists all of them',
  ]);
});

it('says once when to check again, and gives no step for a pending verdict', () => {
  const row = { outcome: 'Unknown', isPending: true, note: 'check again after 12:03 UTC' };
  const items = ['a/Deployment/web', 'db/Other/Cluster/pg'].map((owner) => ({ ...row, owner }));

  expect(outcomeLines({ counts: { Unknown: 2 }, items }, undefined)).toEqual([
    'Workloads: 2 unknown.',
    'No verdict yet on a/web, db/pg: check again after 12:03 UTC.',
  ]);
});

it('parses the workload restart and drain flags, and refuses --restart-workloads together with --restart-policy', () => {
  expect(workloadOptionsOf({})).toEqual({});
  expect(workloadOptionsOf({ restartPolicy: 'wait', rootCaBundle: 'skip', drain: 'never' })).toEqual({
    restartWorkloads: 'Wait',
    rootCaBundle: 'Skip',
    drain: 'Never',
  });
  expect(() => workloadOptionsOf({ restartWorkloads: true, restartPolicy: 'never' })).toThrow('only one of them');
});
