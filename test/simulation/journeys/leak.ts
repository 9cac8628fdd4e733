import { JOIN_TARGETS } from '../../../api/v1alpha1/index.ts';
import { MAX_LEAKED_SECRETS } from '../../../api/v1alpha1/leaked-secrets.ts';
import type { HeldSecret } from '../../../internal/rotation/leaks.ts';
import { answer } from '../../../internal/simulator/index.ts';
import { has, heldBy, membersOf } from './checks/facts.ts';
import type { Step } from './journey.ts';
import type { Witness } from './witness.ts';

/**
 * Marks secrets as leaked. If the step names only join secrets, the join secrets leak, as from a worker's config.
 * Otherwise all the secrets of an up-to-date store leak.
 */
export function leak({ world, leaked }: Witness, step: Step & { do: 'leak' }, stored: readonly HeldSecret[]): void {
  const isJoin = (target: string): boolean => JOIN_TARGETS.some((each) => each === target);
  const inUse = membersOf(world).flatMap((each) => (each.plane ? heldBy(each) : []));
  const born = membersOf(world).flatMap(({ name, born: config }) => heldBy({ name, config }));
  const newer = inUse.filter((each) => !has(born, each));
  const secrets = step.only?.every(isJoin) ? inUse.filter(({ target }) => isJoin(target)) : [...stored, ...newer];
  for (const { fingerprint } of secrets) leaked.add(fingerprint);

  const plane = world.planes().find(({ isUp }) => isUp);
  if (!step.fillsList || plane === undefined) return;
  const entries = Array.from({ length: MAX_LEAKED_SECRETS - 1 }, (_, index) => ({
    target: 'talos',
    fingerprint: String(index).padStart(64, '0'),
    operation: 'other',
    listedAt: '2026-01-01T00:00:00.000Z',
  }));
  const body = { metadata: { name: 'ichor-leaked-secrets' }, data: { 'secrets.json': JSON.stringify(entries) } };
  answer(world, plane, { method: 'POST', path: '/api/v1/namespaces/kube-system/configmaps', query: {}, body });
}
