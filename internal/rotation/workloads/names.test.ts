import { expect, it } from 'vitest';
import { namesWorkload, shownName, workloadNames } from './names.ts';

it.each([
  ['db/StatefulSet/pg', ['db/pg', 'db/statefulset/pg', 'db/sts/pg', 'db/statefulsets.apps/pg'], ['db/ds/pg', 'pg']],
  ['db/Other/Cluster/pg', ['db/pg', 'db/Cluster/pg', 'db/Other/Cluster/pg'], ['db/Other/pg', 'x/Cluster/pg']],
  ['db/Deployment/a.b', ['db/a.b', 'db/deploy/a.b'], ['db/a', 'db/deploy/a.b/c', 'db//a.b']],
])('%s is skipped by %j, and not by %j', (owner, right, wrong) => {
  expect([...right, ...wrong].filter((entry) => namesWorkload(entry, owner))).toEqual(right);
});

it('shows the owner of a custom kind like any other', () => {
  expect(['db/Other/Cluster/pg', 'db/Pod/pg'].map(shownName)).toEqual(['db/Cluster/pg', 'db/Pod/pg']);
});

it('lists workloads by namespace, with a kind only where the name is ambiguous', () => {
  const owners = ['a/Deployment/web', 'db/Other/Cluster/pg', 'a/DaemonSet/agent', 'db/Deployment/pg', 'b/Pod/web'];

  expect(workloadNames([...owners, ...owners])).toBe('a/{web, agent}, db/{Cluster/pg, Deployment/pg}, b/web');
  expect(workloadNames(owners, 2)).toBe('a/web, db/Cluster/pg and 3 more');
});
