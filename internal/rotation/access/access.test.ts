import { describe, expect, it } from 'vitest';
import { disagreements, type Membership } from './disagreements.ts';
import { accessChanges, itemText } from './model.ts';
import type { NodeTrust } from './targets.ts';
import { unknownTrust } from './trust.ts';

const at = (name: string, last: number) => ({ name, addresses: [`192.0.2.${last}`] });

describe('disagreements, which compares the lists of cluster members,', () => {
  const agreed: Membership = {
    nodes: [
      { ...at('cp1', 2), isControlPlane: true },
      { ...at('w1', 3), isControlPlane: false },
    ],
    discovery: [at('cp1.example', 2), at('w1', 13)],
    etcd: [at('cp1', 2)],
    configured: new Map([['cp1', true]]),
  };

  it.each<[Partial<Membership>, string[]]>([
    [{}, []],
    [{ discovery: [] }, []],
    [{ discovery: undefined, etcd: undefined }, []],
    [
      { etcd: [at('cp1', 9), at('cp1', 2)] },
      ['node cp1: 192.0.2.9 is an etcd member, but is not a control plane Node'],
    ],
    [{ etcd: [] }, ['node cp1: 192.0.2.2 is a control plane Node, but is not an etcd member']],
    [
      { discovery: [at('cp1', 2), at('x', 9)] },
      [
        'node x: 192.0.2.9 is in discovery, but is not a Kubernetes Node',
        'node w1: 192.0.2.3 is a Kubernetes Node, but is not in discovery',
      ],
    ],
    [
      { configured: new Map([['w1', true]]) },
      ['node w1: 192.0.2.3 has one role in Kubernetes and another in its machine config'],
    ],
  ])('lists the mismatches between Nodes, discovery, etcd and configs given %j', (change, expected) => {
    expect(disagreements({ ...agreed, ...change }).map(itemText)).toEqual(expected);
  });
});

it('unknownTrust lists each unexpected key or CA that nodes trust once, even a Talos CA that is trusted for Kubernetes', () => {
  const ca = (...prints: string[]) => ({
    besideIssuing: [],
    accepted: prints.map((fingerprint) => ({ fingerprint, subject: '' })),
  });
  const config = (node: string) =>
    ({
      node,
      talos: ca('t'),
      kubernetes: ca('k', 't'),
      serviceAccount: { issuer: 's', accepted: ['x'] },
    }) as unknown as NodeTrust;
  const known = { talos: ['t'], kubernetes: ['k'], 'service-account': ['s'] };

  expect(unknownTrust([config('cp2'), config('cp1')], known).map(itemText)).toEqual([
    'trusted-ca t: kubernetes CA, accepted on cp1, cp2',
    'service-account-key x: public key, accepted on cp1, cp2',
  ]);
});

it('accessChanges does not report a role binding as removed if bindings could not be read at the end of the rotation', () => {
  const [token, binding, added] = [
    { kind: 'bootstrap-token', name: 'a', detail: '' },
    { kind: 'cluster-admin', name: 'b', detail: '' },
    { kind: 'token-secret', name: 'c', detail: '' },
  ] as const;
  const end = { items: [added], unread: [{ kinds: [binding.kind], message: '' }] };

  expect(accessChanges({ items: [token, binding], unread: [] }, end)).toMatchObject({
    added: [added],
    removed: [token],
  });
});
