import { create } from '@bufbuild/protobuf';
import { expect, it } from 'vitest';
import { ClusterSchema } from '../../../proto/generated/ichor/v1/cluster_pb.ts';
import { causesOf } from './findings.ts';

const unlisted = (causedBy: string) => ({ kind: 'Unreadable', message: 'the list of nodes is incomplete', causedBy });
const ALARM = 'etcd on cp1 reports NOSPACE; expected no alarm';

it.each([
  [
    'etcd has lost quorum',
    [],
    [{ kind: 'NotReady', reason: 'QuorumLost', message: 'any words' }, unlisted('NotReady')],
  ],
  [
    'No control plane answers',
    [],
    [{ kind: 'Unreadable', reason: 'NoControlPlane', message: 'any words' }, unlisted('Unreadable')],
  ],
  ['The cluster is not fully checked', ['w1 is off'], [{ kind: 'Unreadable', message: 'w1 is off' }]],
  ['A node or etcd is unhealthy', [ALARM], [{ kind: 'NotReady', message: ALARM }]],
])('heads the findings with: %s', (title, messages, findings) => {
  expect(causesOf(create(ClusterSchema, { findings }))).toMatchObject([{ title, messages }]);
});
