import { describe, expect, it } from 'vitest';
import { Assessment, type Target } from '../../../api/v1alpha1/index.ts';
import { assess } from './assess.ts';
import type { Compared, Stored } from './facts.ts';

const HEALTHY: Compared = {
  ...{ outdated: [], exposed: [], drift: [], rebootRequired: [], unconfirmed: [], unread: [], notReady: [] },
  untrusted: [],
  onRetiredCa: [],
  workers: ['w1', 'w2'],
  controlPlanes: ['cp1'],
  hasKeyOverlap: true,
};
const TO = { name: 'next.yaml', path: '/keys/next.yaml' };
const SPLIT = { source: 'next.yaml', fingerprint: 'f', bundle: 'b', remaining: ['etcd', 'talos-token'] as Target[] };

function leaked(target: Target, nodes = ['cp1'], isCurrent = true): Compared['exposed'][number] {
  return { target, nodes, isCurrent, fingerprint: 'f', operation: 'rotate-1', listedAt: '' };
}

function assessed(stored: Partial<Stored>, nodes: Partial<Compared>): Assessment {
  return Assessment.parse(assess({ directory: '/prod', stranded: [], ...stored }, { ...HEALTHY, ...nodes }));
}

const differs = (machine, target) => ({ machine, target, line: `${machine}, ${target}: differs` });

describe('assess', () => {
  it('has no step for a healthy cluster', () => {
    expect(assessed({}, {})).toEqual({ findings: [] });
  });

  it.each([
    [true, 'cp1 has an API server that is not ready', 'log of kube-apiserver on cp1'],
    [false, 'cp1 is not Ready', 'Make cp1 Ready'],
  ])('reports a node that is not ready (API server: %s)', (isApiServer, message, step) => {
    const { findings, next } = assessed({}, { notReady: [{ name: 'cp1', isApiServer }] });

    expect(findings).toEqual([{ kind: 'NotReady', message, nodes: ['cp1'] }]);
    expect(next?.description).toContain(step);
  });

  it.each<[string, Partial<Stored>, Partial<Compared>, string]>([
    [
      'imports an outdated store before anything else',
      {},
      { outdated: ['talos-token'], drift: [differs('cp1', 'talos-token')], exposed: [leaked('etcd')] },
      'cluster import --dir /prod-new --talosconfig /prod/talosconfig',
    ],
    [
      'keeps the source and the exclusions of a split response',
      { partial: SPLIT, kept: { to: TO, excludeNodes: ['w2'] } },
      { exposed: [leaked('etcd'), leaked('talos-token')] },
      'cluster rotate --only etcd,talos-token --compromised --to /keys/next.yaml --exclude-node w2',
    ],
    [
      'declares no leak for the rest of a split rotation',
      { partial: SPLIT, kept: { to: { secretRef: { name: 'next', key: 'a' } } } },
      {},
      'cluster rotate --only etcd,talos-token --to secret/next#a',
    ],
    [
      'repairs the drift that would block a rotation, without an unreachable worker',
      {},
      { drift: [differs('w1', 'talos')], exposed: [leaked('etcd')], unread: ['w2'] },
      'config apply --exclude-node w2',
    ],
    [
      'replaces a revoked secret of the bundle, and restores it nowhere first',
      {},
      {
        drift: [differs('w1', 'bootstrap-token'), { target: 'bootstrap-token', line: 'an old token is valid' }],
        exposed: [{ ...leaked('bootstrap-token'), revoked: true }],
      },
      'cluster rotate --only bootstrap-token --compromised --exclude-node w1',
    ],
    [
      'leaves out a drifted worker if its repair would restore a revoked secret',
      {},
      {
        drift: [differs('w1', 'talos-token'), { target: 'bootstrap-token', line: 'an old token is valid' }],
        exposed: [{ ...leaked('bootstrap-token'), revoked: true }],
      },
      'cluster rotate --only bootstrap-token --compromised --exclude-node w1',
    ],
    [
      'trusts a retired Talos CA for a node that needs it',
      {},
      { drift: [differs('w1', 'talos')], onRetiredCa: ['w1'] },
      'config apply --trust-retired-ca',
    ],
    [
      'trusts no retired Talos CA for a node that the repair skips',
      {},
      { drift: [differs('w1', 'talos'), differs('w2', 'talos-token')], onRetiredCa: ['w1'], unconfirmed: ['w1'] },
      'config apply',
    ],
    [
      'answers a leak without an unconfirmed node',
      {},
      { drift: [differs('w1', 'talos')], exposed: [leaked('etcd')], unconfirmed: ['w1'] },
      'cluster rotate --only etcd --compromised --exclude-node w1',
    ],
    [
      'asks for an approval last',
      {},
      { drift: [differs('w1', 'talos')], exposed: [leaked('talos', ['w1'], false)], unconfirmed: ['w1'] },
      'config apply --approve-node w1',
    ],
    [
      'asks for the approval of a control plane first',
      {},
      { drift: [differs('cp1', 'talos-token')], exposed: [leaked('etcd')], unconfirmed: ['cp1', 'w1'] },
      'config apply --approve-node cp1',
    ],
    [
      'splits the keys off before Talos 1.14',
      {},
      { exposed: [leaked('etcd-encryption'), leaked('service-account')], hasKeyOverlap: false },
      'cluster rotate --only service-account --compromised',
    ],
    [
      'resumes every record that lost its operation',
      {
        stranded: [
          { name: 'joinrotation.yaml', targets: ['talos-token'] },
          { name: 'rotation.yaml', targets: ['talos'] },
        ],
      },
      {},
      'cluster rotate --only talos,talos-token',
    ],
  ])('%s', (_, stored, nodes, command) => {
    expect(assessed(stored, nodes).next?.args?.join(' ')).toBe(command);
  });

  it('advises a reset for a worker on an unknown Talos CA, although it was left out', () => {
    const leftOut = { operation: 'repair-1', nodes: ['w1'], message: 'start it' };
    const { next } = assessed({}, { unread: ['w1'], untrusted: ['w1'], leftOut });
    expect(next?.description).toMatch(/Talos CA of w1\..* reset it at its console/);
  });

  it('lists the most serious finding first', () => {
    const nodes = { rebootRequired: ['cp1'], exposed: [leaked('etcd')], incomplete: 'timeout' };
    const kinds = assessed({ partial: SPLIT }, nodes).findings.map(({ kind }) => kind);
    expect(kinds).toEqual(['Exposed', 'Unfinished', 'RebootRequired', 'Unreadable']);
  });
});
