import { describe, expect, it } from 'vitest';
import { Assessment, type Target } from '../../../api/v1alpha1/index.ts';
import { assess } from './assess.ts';
import type { Compared, Stored } from './facts.ts';

const HEALTHY: Compared = {
  ...{ outdated: [], exposed: [], drift: [], rebootRequired: [], unconfirmed: [], unread: [], notReady: [] },
  untrusted: [],
  workers: ['w1', 'w2'],
  controlPlanes: ['cp1'],
};
const SPLIT = { source: 'next.yaml', fingerprint: 'f', bundle: 'b', remaining: ['etcd', 'talos-token'] as Target[] };

function leaked(target: Target, nodes = ['cp1'], isCurrent = true): Compared['exposed'][number] {
  return { target, nodes, isCurrent, fingerprint: 'f', operation: 'rotate-1', listedAt: '' };
}

function assessed(stored: Partial<Stored>, nodes: Partial<Compared>): Assessment {
  return Assessment.parse({
    findings: assess({ directory: '/prod', stranded: [], ...stored }, { ...HEALTHY, ...nodes }),
  });
}

describe('assess, which lists the findings for a cluster', () => {
  it('has no finding for a healthy cluster', () => {
    expect(assessed({}, {})).toEqual({ findings: [] });
  });

  it.each([
    [true, 'cp1 has an API server that is not ready'],
    [false, 'cp1 is not Ready'],
  ])('says whether a node or its API server is not ready (API server: %s)', (isApiServer, message) => {
    const { findings } = assessed({}, { notReady: [{ name: 'cp1', isApiServer }] });

    expect(findings).toEqual([{ kind: 'NotReady', message, nodes: ['cp1'] }]);
  });

  it('lists the most serious finding first', () => {
    const nodes = { rebootRequired: ['cp1'], exposed: [leaked('etcd')], incomplete: 'timeout' };
    const kinds = assessed({ partial: SPLIT }, nodes).findings.map(({ kind }) => kind);
    expect(kinds).toEqual(['Exposed', 'Unfinished', 'RebootRequired', 'Unreadable']);
  });
});
