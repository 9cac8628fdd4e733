import { expect, it } from 'vitest';
import { aBundleDocument } from '../../../test/builders/bundle.ts';
import { aMachine } from '../../../test/builders/machine.ts';
import { unhealthyPlanes } from '../../operations/status/unhealthy-planes.ts';
import { machineReadiness } from '../machine/readiness.ts';
import {
  certificatesOf,
  driftVerdict,
  expiryVerdict,
  exposureVerdict,
  healthyVerdict,
  readyVerdict,
  workloadsVerdict,
} from './status.ts';

it.each([
  [91, 'False', 'Valid'],
  [90, 'True', 'ExpiresSoon'],
  [0, 'True', 'Expired'],
])('%i days before a CA expires, CertificatesExpiring is %s (%s)', async (days, status, reason) => {
  const { bundle } = await aBundleDocument();
  const now = bundle.etcd.certificate.notAfter - days * 86_400_000;
  expect(expiryVerdict(certificatesOf(bundle), now)).toMatchObject({ status, reason });
});

const foreign = { stage: 'Foreign', why: 'another CA' } as const;

it.each([
  [{}, 'another', 'Healthy'],
  [{}, 'cp1', 'RebootRequired'],
  [{ standing: { etcd: foreign } }, 'cp1', 'RebootRequired'],
  [{ standing: { etcd: foreign } }, undefined, 'ConfigurationDrift'],
  [{ standing: { talos: foreign } }, undefined, 'ConfigurationDrift'],
  [{ unknown: 'unreachable' }, undefined, 'Unreachable'],
] as const)(
  "a node's Ready reason reports drift, an outage or a due reboot (state %j, node that needs a reboot %s: %s)",
  (options, due, reason) => {
    expect(machineReadiness(aMachine(options), { rebootRequired: due ? [due] : [] }).reason).toBe(reason);
  },
);

const member = { kind: 'member', node: 'cp1', message: 'etcd on cp1 is not running' };

it.each([
  [{ etcd: [member] }, 'ControlPlaneUnhealthy'],
  [{ notReady: [{ name: 'cp1', isApiServer: true }] }, 'ControlPlaneUnhealthy'],
  [{ silentApiServers: [{ name: 'cp1' }] }, 'ControlPlaneUnhealthy'],
  [{ etcd: [{ ...member, node: 'cp2' }] }, 'Healthy'],
  [{ etcd: [{ ...member, kind: 'alarm' }, { kind: 'membership' }] }, 'Healthy'],
])('the components %j give cp1 and its cluster the Ready reason %s', (components, reason) => {
  const nodes = {
    machines: [aMachine()],
    assessment: { findings: [] },
    unhealthy: unhealthyPlanes({ notReady: [], ...components }),
  };
  const ready = machineReadiness(aMachine(), nodes);

  expect([ready.reason, readyVerdict(nodes, ready.status === 'True' ? [] : ['cp1']).reason]).toEqual([reason, reason]);
});

it('names drift as the cause where a node that works is not ready', () => {
  const machines = ['cp1', 'cp2'].map((name) => aMachine({ name }));
  const secrets = { drift: [{ machine: 'cp2', line: 'cp2, talos-token: old' }], unread: new Map([['cp1', 'denied']]) };

  expect(readyVerdict({ machines, secrets }, ['cp1', 'cp2'])).toMatchObject({
    reason: 'MachinesNotReady',
    message: 'not ready: cp1; drift from the secrets bundle on: cp2',
  });
});

it('does not blame etcd alone if the node has another fault', () => {
  const nodes = { machines: [aMachine()], rebootRequired: ['cp1'], unhealthy: new Map([['cp1', member.message]]) };

  expect(readyVerdict(nodes, ['cp1']).reason).toBe('MachinesNotReady');
});

it.each([
  [[], 'Healthy', 'False', 'False'],
  [['Exposed'], 'NeedsAttention', 'False', 'True'],
  [['Unfinished'], 'NeedsAttention', 'False', 'False'],
  [['StoreOutdated'], 'NeedsAttention', 'True', 'False'],
  [['Drift', 'Unreadable'], 'NeedsAttention', 'True', 'False'],
  [['Unreadable'], 'NeedsAttention', 'Unknown', 'False'],
])(
  'findings set the conditions of a cluster whose nodes are ready (%j: Ready reason %s, Drifted=%s, SecretsExposed=%s)',
  (kinds, ...expected) => {
    const nodes = {
      machines: [],
      exposure: {},
      assessment: { findings: kinds.map((kind) => ({ kind, message: kind })) },
    };
    expect([readyVerdict(nodes, []).reason, driftVerdict(nodes).status, exposureVerdict(nodes).status]).toEqual(
      expected,
    );
  },
);

it.each([
  [false, [], 'True', 'False'],
  [true, [], 'Unknown', 'False'],
  [true, ['WorkloadFailing'], 'False', 'True'],
  [false, ['Drift'], 'False', 'False'],
])(
  'an unknown workload (pending: %s) and the findings %j give Healthy=%s and WorkloadsFailing=%s',
  (isPending, kinds, ...expected) => {
    const workloads = { items: [{ owner: 'shop/Deployment/web', outcome: 'Unknown', isPending }] };
    const nodes = { machines: [], assessment: { workloads, findings: kinds.map((kind) => ({ kind, message: kind })) } };

    expect([healthyVerdict(nodes, readyVerdict(nodes, [])).status, workloadsVerdict(nodes).status]).toEqual(expected);
  },
);

it('leaves Healthy unknown for an unverified workload, and names it', () => {
  const workloads = { items: [{ owner: 'shop/StatefulSet/db', outcome: 'Unknown', isUnverified: true }] };
  const nodes = { machines: [], assessment: { workloads, findings: [] } };

  expect(healthyVerdict(nodes, readyVerdict(nodes, []))).toMatchObject({
    status: 'Unknown',
    reason: 'UnverifiedWorkloads',
    message: expect.stringContaining('shop/db'),
  });
});
